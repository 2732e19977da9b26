  // Draws what is looked at.

  function spans(parts) {
    return parts.map(([role, text]) => make('span', role, text));
  }
  function rowsOf(rows) {
    const list = make('ul', 'rows');
    for (const [indent, parts, target] of rows) {
      const item = make('li', 'in' + Math.min(indent, 9));
      if (target === null) {
        item.append(...spans(parts));
      } else {
        const link = make('a', '', ...spans(parts));
        link.href = '#step=' + number(target);
        link.dataset.step = target;
        item.append(link);
      }
      list.append(item);
    }
    return list;
  }
  function tree(lane) {
    const node = data.nodes[lane];
    const { rows, when, none } = shown(lane);
    const head = make('h3', '', make('span', 'node', node.name), ': ' + node.type + ' ', make('span', 'dim', when));
    const list = make('ul', 'tree');
    list.dataset.lane = lane;
    rows.forEach(({ labels, sign, before, after, parts, open }) => {
      const [depth, label, path] = [labels.length - 1, labels.at(-1), labels.join('.')];
      const key = lane + ' ' + path;
      const since = see.base === null ? writes(lane, labels).findLast(([step]) => step <= see.step)[0] : 0;
      const word = { '+': 'added', '-': 'removed', '~': 'changed' }[sign] ?? '';
      const item = make('li', word + ' d' + Math.min(depth, 9));
      item.dataset.path = path;
      item.dataset.labels = JSON.stringify(labels);
      if (lane === see.node && path === see.field?.join('.')) item.classList.add('selected');
      item.append(make('span', 'sign', sign));
      if (parts) {
        const button = make('button', 'fold', open ? '▾' : '▸');
        button.type = 'button';
        button.dataset.fold = key;
        button.dataset.open = open ? '1' : '';
        button.setAttribute('aria-expanded', open ? 'true' : 'false');
        button.setAttribute('aria-label', label);
        item.append(button);
      } else {
        item.append(make('span', 'fold', ''));
      }
      item.append(make('span', 'name', label));
      const value = make('span', 'value');
      if (before !== null) {
        value.append(make('del', '', before));
        if (after !== null) value.append(' → ', make('ins', '', after));
      } else if (!open && after !== null) {
        value.append(after);
      }
      item.append(value);
      if (since > 0) item.append(make('span', 'since', 'since ' + number(since)));
      list.append(item);
    });
    if (!list.children.length) list.append(make('li', 'dim', none));
    return [head, list];
  }
  /** Draws the locations of the step, and the file of the selected one. @type {(box: HTMLElement) => void} */
  function source(box) {
    const [first, sites] = data.code.sites[data.code.steps[see.step]];
    if (!sites.length) return box.append(make('p', 'dim', 'this step has no source locations'));
    see.site = (see.site ?? first) % sites.length;
    box.append(make('ul', 'rows sites', ...sites.map(([file, line, action], place) => {
      const link = make('a', '', file + ':' + line + ': ' + action);
      link.href = address();
      link.dataset.site = place;
      if (place === see.site) link.setAttribute('aria-current', 'true');
      return make('li', '', link);
    })));
    const [file, line] = sites[see.site];
    const lines = new Map(data.code.files).get(file);
    if (!lines) return box.append(make('p', 'dim', 'the page was exported without this file'));
    const code = make('ol', 'code');
    for (const text of lines) code.append(make('li', '', text));
    for (const [other, at, , ran] of sites) {
      if (other !== file) continue;
      if (at === line || !ran.length) code.children[at - 1]?.classList.add(at === line ? 'selected' : 'site');
      for (const [from, to] of ran) for (const row of [...code.children].slice(from - 1, to)) row.classList.add('ran');
    }
    box.append(code);
    code.querySelector('.selected')?.scrollIntoView({ block: 'center' });
  }

  function panel() {
    const box = $('panel');
    box.replaceChildren();
    if (see.panel === 'state') {
      lanes().forEach((lane) => box.append(...tree(lane)));
    } else if (see.panel === 'pending') {
      box.append(rowsOf(pendingRows(see.step)));
    } else if (see.panel === 'why') {
      box.append(Object.assign($('explanation').cloneNode(true), { id: 'explained' }));
    } else if (see.panel === 'step') {
      box.append(rowsOf(stepRows(see.step)));
    } else if (see.panel === 'source') {
      source(box);
    } else {
      if (see.watches.length) box.append(...watched());
      box.append(rowsOf(data.notes));
    }
    for (const name of panels) {
      const tab = $('tab-' + name);
      tab.setAttribute('aria-selected', name === see.panel ? 'true' : 'false');
      tab.tabIndex = name === see.panel ? 0 : -1;
    }
    box.setAttribute('aria-labelledby', 'tab-' + see.panel);
  }
  // The names of the nodes, which stay in sight.
  function names() {
    const box = make('div', '');
    box.id = 'names';
    box.setAttribute('aria-hidden', 'true');
    for (const name of document.querySelectorAll('#scroll svg .name')) {
      // Without its title, which is a part of it.
      const copy = make('span', '', [...name.childNodes].filter((part) => part.nodeType === 3).map((part) => part.textContent).join(''));
      copy.style.left = name.getAttribute('x') + 'px';
      box.append(copy);
    }
    $('trace').prepend(box);
  }
  const marked = (selector) => document.querySelectorAll('#trace ' + selector);
  // The drawing with or without its folded steps, or in its place the steps that fit a filter.
  function listed() {
    if (isFolded(drawn) !== isFolded(see)) {
      const shown = [...$('scroll').children];
      $('scroll').replaceChildren(...$('other').children);
      $('other').append(...shown);
    }
    const isListed = see.filter !== null && !isFolded(see);
    $('scroll').hidden = isListed;
    $('listed').hidden = !isListed;
    $('names').hidden = isListed;
    const items = (isListed ? see.filter.steps : []).map((step) => {
      const link = make('a', step === data.violation && data.bad ? 'bad' : '',
        make('span', 'number', String(number(step))), make('span', '', data.steps[step].facts[0]));
      link.href = '#step=' + number(step);
      link.dataset.step = step;
      return make('li', '', link);
    });
    $('listed').replaceChildren(...items);
  }
  // The elements of each step, and the view that they show. A move only touches those of two steps.
  let elements = [];
  let drawn = {};

  function trace() {
    if (drawn.filter !== see.filter) {
      listed();
      elements = data.steps.map(() => []);
      for (const element of marked('[data-step]')) elements[element.dataset.step].push(element);
    }
    const fits = new Set(see.found);
    const onlyMoved = ['filter', 'lit', 'found'].every((key) => drawn[key] === see[key]);
    for (const step of onlyMoved ? [drawn.step, see.step] : elements.keys()) {
      for (const element of elements[step]) {
        element.classList.toggle('selected', step === see.step);
        element.classList.toggle('faint', see.lit !== null && !see.lit.steps.has(step));
        element.classList.toggle('lit', see.lit !== null && see.lit.steps.has(step));
        element.classList.toggle('found', fits.has(step));
        if (element.localName === 'a') element.ariaCurrent = step === see.step ? 'step' : null;
      }
    }
    // A long label must not push the diagram out of sight.
    const left = $('trace').scrollLeft;
    for (const link of elements[see.step].filter((element) => element.localName === 'a')) {
      link.scrollIntoView({ block: 'nearest', inline: 'nearest' });
    }
    $('trace').scrollLeft = left;
    drawn = { ...see };
  }

  function draw() {
    if (see.lecture) return slide();
    const here = data.steps[see.step];
    $('here').replaceChildren(
      make('strong', '', 'step ' + number(see.step) + ' of ' + number(last)), ' ', here.facts[0]);
    const picture = data.pictures.steps[see.step].map((line) => make('div', '', ...spans(data.pictures.lines[line])));
    $('picture').replaceChildren(...picture);
    panel();
    trace();
  }
