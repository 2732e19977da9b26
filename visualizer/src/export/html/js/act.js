  // What can be done, and how: the actions, keys, clicks and links; and the beginning.

  function escape() {
    $('prompt').hidden = true;
    see.lit = null;
    see.found = [];
    say('');
    draw();
  }

  const actions = {
    'next': () => along(1),
    'back': () => along(-1),
    'go': () => ask('go'),
    'last': () => go(last),
    'first': () => go(0),
    'violation': () => go(data.violation),
    'walk': () => jump(data.steps[see.step].walk, 'no earlier step of this trace caused it'),
    'chain': chain,
    'past': () => light('past', false),
    'future': () => light('future', true),
    'other-end': () => {
      const { sent, arrives } = data.steps[see.step];
      if (sent !== null) jump(sent, '', 'where it was sent');
      else jump(arrives, 'nothing that was sent here arrives', 'where the first of the messages arrives');
    },
    'next-of-node': () => sibling(true),
    'previous-of-node': () => sibling(false),
    'next-flip': () => flip(true),
    'previous-flip': () => flip(false),
    'predicate': () => {
      see.predicate = (see.predicate + 1) % data.predicates.length;
      const { name, truth } = data.predicates[see.predicate];
      say('`' + name + '` is ' + ({ t: 'true', f: 'false' }[truth[see.step]] ?? 'not known') + ' here');
    },
    'next-change': () => change(true),
    'previous-change': () => change(false),
    'next-node': () => { look((see.node + 1) % data.nodes.length); show('state'); },
    'previous-node': () => { look((see.node + data.nodes.length - 1) % data.nodes.length); show('state'); },
    'hide-unchanged': () => { see.hide = !see.hide; show('state'); },
    'find': () => ask('find'),
    'find-next': () => next(true),
    'find-previous': () => next(false),
    'filter': () => ask('filter'),
    'unfilter': unfilter,
    'compare': () => ask('compare'),
    'watch': () => ask('watch'),
    'unwatch': () => unwatch(see.watches.length - 1),
    'state': () => show('state'),
    'pending': () => show('pending'),
    'why': () => show('why'),
    'step': () => show('step'),
    'notes': () => show('notes'),
    'source': () => {
      if (see.panel === 'source' && see.site !== null) see.site += 1;
      show('source');
    },
    'lecture': () => {
      const begins = !see.lecture && see.step === data.opening;
      lecture(!see.lecture);
      go(begins ? 0 : see.step);
    },
    'help': () => $('help').showModal(),
    'escape': escape,
  };

  // The keys of a presenter's remote, and what else a lecture allows.
  const REMOTE = { PageDown: 'next', PageUp: 'back', Backspace: 'back', End: 'last' };
  const IN_LECTURE = ['next', 'back', 'first', 'last', 'lecture', 'help'];

  // ---- listening

  function keyName(event) {
    const names = { ArrowRight: 'Right', ArrowLeft: 'Left', ArrowDown: 'Down', ArrowUp: 'Up', Escape: 'Esc', ' ': 'Space' };
    return names[event.key] ?? event.key;
  }
  document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.altKey || event.metaKey || $('help').open) return;
    const typing = event.target instanceof HTMLInputElement;
    const key = keyName(event);
    if (typing && key !== 'Esc') return;
    const inPanel = $('side').contains(event.target);
    if (!inPanel && (key === 'j' || key === 'Down')) { event.preventDefault(); return along(1); }
    if (!inPanel && (key === 'k' || key === 'Up')) { event.preventDefault(); return along(-1); }
    if (event.target.getAttribute?.('role') === 'tab' && (key === 'Left' || key === 'Right')) {
      const place = panels.indexOf(see.panel) + (key === 'Right' ? 1 : panels.length - 1);
      show(panels[place % panels.length]);
      $('tab-' + see.panel).focus();
      event.preventDefault();
      return;
    }
    // In a panel these keys scroll, and Space presses a button.
    const isRemote = !inPanel && !(key === 'Space' && !see.lecture && event.target instanceof HTMLButtonElement);
    if (key === 'Space' && !isRemote) return;
    const wanted = key === 'Space' && event.shiftKey ? 'back' : keys.get(key) ?? (isRemote ? REMOTE[key] : undefined);
    const name = see.lecture && !IN_LECTURE.includes(wanted) ? undefined : wanted;
    if (name) {
      event.preventDefault();
      actions[name]();
    }
  });
  document.addEventListener('click', (event) => {
    const at = (selector) => event.target.closest?.(selector);
    const fold = at('[data-fold]');
    const tab = at('[data-panel]');
    const action = at('[data-action]');
    const step = at('[data-step]');
    const field = at('li[data-path]');
    const unwatched = at('[data-unwatch]');
    if (unwatched) {
      unwatch(Number(unwatched.dataset.unwatch));
    } else if (at('[data-site]')) {
      event.preventDefault();
      see.site = Number(at('[data-site]').dataset.site);
      panel();
    } else if (fold) {
      const key = fold.dataset.fold;
      see.folds.set(key, !fold.dataset.open);
      panel();
      [...document.querySelectorAll('[data-fold]')].find((other) => other.dataset.fold === key)?.focus();
    } else if (tab) {
      show(tab.dataset.panel);
    } else if (action) {
      actions[action.dataset.action]();
    } else if (step) {
      event.preventDefault();
      go(Number(step.dataset.step));
    } else if (field) {
      look(Number(field.parentElement.dataset.lane));
      see.field = see.field?.join('.') === field.dataset.path ? null : JSON.parse(field.dataset.labels);
      panel();
    }
  });
  $('prompt').addEventListener('submit', (event) => {
    event.preventDefault();
    const text = $('prompt').querySelector('input').value.trim();
    document.activeElement.blur();
    $('prompt').hidden = true;
    prompts[asked][1](text);
  });
  // The step, the base and the view that the fragment of an address names.
  function linked(hash) {
    const [, step, base, view] = /^#(?:step=(\d{1,9}))?(?:&compare=(\d{1,9}))?&?(lecture)?$/.exec(hash) ?? [];
    if (step === undefined && view === undefined) return null;
    if (see.lecture !== (view !== undefined)) lecture(!see.lecture);
    see.base = base === undefined ? see.base : clamp(Number(base) - data.first);
    return clamp(Number(step ?? 0) - data.first);
  }
  window.addEventListener('hashchange', (event) => {
    // Not `location`: `go` may have written the previous step there since.
    const step = linked(new URL(event.newURL).hash);
    if (step !== null) go(step);
  });

  // ---- beginning

  for (const [name, names, title] of data.actions) {
    $('help').querySelector('table').append(
      make('tr', '', make('td', '', ...names.map((key) => make('kbd', '', key))), make('td', '', title)));
  }
  $('legend').append(...data.legend.map(([sign, meaning]) => make('span', '', make('strong', '', sign), ' ' + meaning)));
  const buttons = [['first', '|◀'], ['back', '◀'], ['next', '▶'], ['last', '▶|'], ['violation', '✗'], ['walk', '↖'],
    ['find', '/'], ['filter', '▽'], ['compare', '='], ['watch', '+'], ['lecture', 'lecture'], ['help', '?']];
  if ($('other')) buttons.splice(-2, 0, ['unfilter', 'fold / unfold ' + data.folded.length + ' steps']);
  for (const [name, sign] of buttons) {
    const [, names, title] = data.actions.find(([other]) => other === name);
    const button = make('button', '', sign);
    button.type = 'button';
    button.dataset.action = name;
    button.title = title + ' (' + names.join(', ') + ')';
    button.setAttribute('aria-label', title);
    $('buttons').append(button);
  }
  for (const id of ['side', 'bar']) $(id).hidden = false;
  names();
  document.documentElement.classList.add('js');
  look(data.steps[data.opening].node ?? 0);
  see.step = data.opening;
  if ($('other')) unfilter();
  go(linked(location.hash) ?? data.opening);
})();
