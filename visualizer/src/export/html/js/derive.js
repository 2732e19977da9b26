  // Derives texts, state trees and pending events from the values, as `trace::model` does for the terminal.
  const [TEXT_MAX, PARTS_MAX, ROWS_MAX, ALIGNED_MAX, MESSAGES_MAX, CAUSES_MAX] = [300, 500, 5000, 1000, 200, 100];

  /** @type {(id: ?number) => ?string} */
  const kindOf = (id) => (Array.isArray(data.pool[id]) ? data.pool[id][0] : null);
  /** @type {(id: ?number) => ?number} */
  const peeled = (id) => (kindOf(id) === 'some' ? peeled(data.pool[id][1][0]) : id);

  /** @type {(value: number, max: number) => string} */
  function full(value, max) {
    let text = '';
    const write = (id) => {
      if (kindOf(id) === null) { text += data.pool[id]; return; }
      const [kind, items, name] = data.pool[id];
      const named = kind === 'record' && items[0][0] !== '0';
      const inner = kind === 'record' && !named && items.length === 1 ? items[0][1] : null;
      if (inner !== null && (kindOf(inner) === 'record' ? data.pool[inner][2] : data.pool[inner]) === name) { write(inner); return; }
      const brackets = { some: ['Some(', ')'], list: '[]', tuple: '()', map: '{}', record: [name + '(', ')'] };
      const [open, close] = named ? [name + ' { ', ' }'] : brackets[kind];
      text += open;
      for (let i = 0; i < items.length && text.length <= 2 * max; i += 1) {
        if (i > 0) text += ', ';
        if (kind === 'map') { write(items[i][0]); text += ': '; }
        if (named) text += items[i][0] + ': ';
        write(Array.isArray(items[i]) ? items[i][1] : items[i]);
      }
      text += close;
    };
    write(value);
    const letters = [...text];
    return letters.length > max ? letters.slice(0, max - 1).join('') + '…' : text;
  }

  /** @type {(key: number) => string} */
  const keyText = (key) => (kindOf(key) === null ? data.pool[key] : full(key, 1000));

  /** Whether two values differ only in their parts. @type {(a: ?number, b: ?number) => boolean} */
  function sameKind(a, b) {
    if (kindOf(a) === null || kindOf(a) !== kindOf(b)) return false;
    const [[kind, x, name], [, y, other]] = [data.pool[a], data.pool[b]];
    if (kind === 'some') return sameKind(x[0], y[0]);
    if (kind === 'list' || kind === 'map') return x.length + y.length > 0;
    return x.length === y.length && x.length > 0 && name === other && x.every((item, i) => item[0] === y[i][0]);
  }

  /**
   * Pairs the indexes of the longest common subsequence, and between them those at the same place.
   * @type {(x: Array, y: Array) => Array<Array<?number>>}
   */
  function align(x, y) {
    let [head, n, m] = [0, x.length, y.length];
    while (head < n && head < m && x[head] === y[head]) head += 1;
    while (head < n && head < m && x[n - 1] === y[m - 1]) { n -= 1; m -= 1; }
    const pairs = [];
    let [i, j] = [0, 0];
    const upTo = (a, b) => { while (i < a || j < b) pairs.push([i < a ? i++ : null, j < b ? j++ : null]); };
    upTo(head, head);
    if (Math.max(n, m) - head <= ALIGNED_MAX) {
      const longest = new Uint16Array((n - head + 1) * (m - head + 1));
      const at = (a, b) => (a - head) * (m - head + 1) + b - head;
      for (let a = n - 1; a >= head; a -= 1) {
        for (let b = m - 1; b >= head; b -= 1) {
          longest[at(a, b)] = x[a] === y[b] ? longest[at(a + 1, b + 1)] + 1 : Math.max(longest[at(a + 1, b)], longest[at(a, b + 1)]);
        }
      }
      for (let [a, b] = [head, head]; a < n && b < m;) {
        if (x[a] === y[b]) { upTo(a, b); upTo(++a, ++b); } else if (longest[at(a + 1, b)] >= longest[at(a, b + 1)]) a += 1;
        else b += 1;
      }
    }
    upTo(n, m);
    upTo(x.length, y.length);
    return pairs;
  }

  /** The struct in a value such as `Leader(LeaderState { … })`. @type {(id: ?number) => ?number} */
  function wrapped(id) {
    const fieldsOf = (value) => (kindOf(value) === 'record' ? data.pool[value][1] : []);
    const [only, ...others] = fieldsOf(peeled(id));
    const [first] = only?.[0] === '0' && !others.length ? fieldsOf(only[1]) : [];
    return first && first[0] !== '0' ? only[1] : null;
  }

  /** The parts, which for a wrapper are those of its struct. @type {(before: ?number, after: ?number) => Array<[string, ?number, ?number]>} */
  function partsOf(before, after) {
    const own = ownParts(before, after);
    if (own.length !== 1 || wrapped(after ?? before) === null) return own;
    const [[, was, is]] = own;
    return was === null || is === null || sameKind(was, is) ? partsOf(was, is) : own;
  }

  /** The label and both versions of each part. @type {(before: ?number, after: ?number) => Array<[string, ?number, ?number]>} */
  function ownParts(before, after) {
    const kind = kindOf(peeled(after ?? before));
    const [x, y] = [before, after].map(peeled).map((id) => (kind !== null && kindOf(id) === kind ? data.pool[id][1] : []));
    if (kind === 'list' || kind === 'tuple') return align(x, y).map(([i, j]) => ['[' + (j ?? i) + ']', x[i] ?? null, y[j] ?? null]);
    const part = (a, b) => [kind === 'map' ? keyText((a ?? b)[0]) : (a ?? b)[0], a?.[1] ?? null, b?.[1] ?? null];
    return align(x.map(([key]) => key), y.map(([key]) => key)).flatMap(([i, j]) => (
      x[i] && y[j] && x[i][0] !== y[j][0] ? [part(x[i], null), part(null, y[j])] : [part(x[i], y[j])]));
  }

  /** @type {(lane: number, step: number) => Array} */
  const stateAt = (lane, step) => data.states[lane].findLast(([other]) => other <= step);
  /** Why no message can arrive, and why each timer cannot fire. @type {(lane: number, step: number) => Array} */
  const blockedAt = (lane, step) => data.blocked[lane].findLast(([other]) => other <= step).slice(1);
  /** @type {(timer: Array) => string} */
  const timerText = ([value, length]) => full(value, TEXT_MAX) + ' ' + length;
  /** @type {(timers: Array) => string} */
  const timersText = (timers) => timers.slice(0, 21).map((timer, i) => (i < 20 ? timerText(timer) : '…')).join(', ') || 'none';
  /** @type {(up: boolean) => string} */
  const upText = (up) => (up ? 'yes' : 'no: it crashed, or was not started');

  /**
   * The visible rows of a node after a step, compared with an earlier one.
   * @type {(lane: number, base: number, step: number, hide: boolean) => Object[]}
   */
  function treeRows(lane, base, step, hide) {
    const [[, was, wasDurable, wasUp, hadTimers], [, fields, durable, up, timers]] = [stateAt(lane, base), stateAt(lane, step)];
    const rows = [];
    // Returns whether the parts of the row are shown.
    const add = (labels, sign, before, after, parts) => {
      if ((hide && sign === ' ') || rows.length >= ROWS_MAX) return false;
      const open = parts && (see.folds.get(lane + ' ' + labels.join('.')) ?? (sign === '~' && before === null));
      rows.push({ labels, sign, before, after, parts, open });
      return open;
    };
    const text = (id) => (id === null ? null : full(id, TEXT_MAX));
    const inside = (labels, before, after) => {
      const all = partsOf(before, after);
      const rank = ([, a, b]) => (a === b ? 2 : Number(sameKind(a, b)));
      if (kindOf(peeled(after ?? before)) === 'record') all.sort((a, b) => rank(a) - rank(b));
      const listed = all.filter(([, a, b], i) => i < PARTS_MAX || a !== b);
      listed.forEach(([label, a, b]) => part([...labels, label], a, b));
      if (listed.length < all.length) add([...labels, '…'], ' ', null, 'and ' + (all.length - listed.length) + ' more that are the same', false);
    };
    const part = (labels, before, after) => {
      const sign = before === after ? ' ' : before === null ? '+' : after === null ? '-' : '~';
      const whole = before !== after && !sameKind(before, after);
      const inner = peeled(after ?? before);
      const parts = kindOf(inner) !== null && data.pool[inner][1].length > 0;
      if (add(labels, sign, sign === ' ' || (parts && !whole) ? null : text(before), text(after), parts)) {
        inside(labels, whole && after !== null ? null : before, after);
      }
    };
    if (!wasUp || !up) add(['up'], wasUp === up ? ' ' : '~', wasUp === up ? null : upText(wasUp), upText(up), false);
    if (was === fields || sameKind(was, fields)) inside([], was, fields); else part([data.nodes[lane].type], was, fields);
    if (!rows.length) add([''], ' ', null, text(fields), false);
    if (wasDurable !== null || durable !== null) part(['durable'], wasDurable, durable);
    const gone = hadTimers.map(timerText);
    const kept = timers.map(timerText).filter((timer) => gone.includes(timer) && gone.splice(gone.indexOf(timer), 1));
    const changed = gone.length > 0 || kept.length < timers.length;
    if (timers.length || changed) {
      // A timer that fired and was set again is new, although the list is the same.
      if (add(['timers'], changed ? '~' : ' ', null, timersText(timers), true) || (hide && !changed)) {
        const [, waits] = blockedAt(lane, step);
        timers.slice(0, PARTS_MAX).forEach((timer, i) => (
          add(['timers', '[' + i + ']'], timer[2] > base ? '+' : ' ', null, timerText(timer) + (waits[i] ? ' (waits: ' + waits[i] + ')' : ''), false)));
        gone.forEach((timer) => add(['timers', '-'], '-', timer, null, false));
      }
    }
    // Changed fields come first, each with the rows of its parts.
    let isFirst = false;
    const ranked = rows.map((row, i) => {
      if (row.labels.length === 1) isFirst = row.sign !== ' ' || (i === 0 && !(wasUp && up));
      return [row, isFirst];
    });
    return ranked.sort(([, a], [, b]) => b - a).map(([row]) => row);
  }

  const histories = new Map();

  /**
   * The start and the steps at which a field changes, each with a value, a text, or null if it is absent.
   * @type {(lane: number, labels: string[]) => Array<[number, ?(number|string)]>}
   */
  function writes(lane, labels) {
    const key = JSON.stringify([lane, labels]);
    if (!histories.has(key)) {
      const label = labels.at(-1);
      const index = label.replace(/^\[|\]$/g, '');
      const within = (id) => {
        if (typeof id !== 'number' || kindOf(peeled(id)) === null) return null;
        const [kind, items] = data.pool[peeled(id)];
        if (kind === 'list' || kind === 'tuple') return items[Number(index)] ?? null;
        return items.find(([name]) => (kind === 'map' ? keyText(name) : name) === label)?.[1] ?? within(wrapped(id));
      };
      const special = ([, , durable, up, timers]) => (
        label === 'durable' ? durable : label === 'up' ? upText(up) : label === 'timers' ? timersText(timers) : null);
      const all = labels.length > 1 ? writes(lane, labels.slice(0, -1)).map(([step, id]) => [step, within(id)])
        : data.states[lane].map((state) => [state[0], within(state[1]) ?? special(state)]);
      histories.set(key, all.filter(([, value], i) => i === 0 || value !== all[i - 1][1]));
    }
    return histories.get(key);
  }

  /** The rows of the pending panel. @type {(step: number) => Array} */
  function pendingRows(step) {
    const flies = ([, , arrives, dropped]) => step < (arrives ?? dropped ?? Infinity);
    const listedIn = (list) => data.flights.filter((flight) => flight[4][list].filter((turn) => turn <= step).length % 2);
    const listed = listedIn(0);
    const [rows, idle] = [[], []];
    const origin = (at) => (at === 0 && data.first ? '..' : '') + number(at);
    const count = (n, word) => n && n + ' ' + word + (n === 1 ? '' : 's');
    const note = (indent, role, text) => rows.push([indent, [[role, text]], null]);
    for (const lane of lanes()) {
      const { name } = data.nodes[lane];
      const [[, , , , timers], [refusal, waits]] = [stateAt(lane, step), blockedAt(lane, step)];
      const own = listed.filter(([id]) => data.messages[id][2] === name);
      const open = own.filter(flies);
      const arrived = own.length - open.length;
      if (!open.length && !timers.length) { idle.push(name + (arrived ? ' (' + arrived + ' delivered)' : '')); continue; }
      const counts = [count(open.length, 'message'), count(timers.length, 'timer'), arrived && arrived + ' delivered (A shows them)'];
      rows.push([0, [['node', name], ['dim', ' ' + counts.filter(Boolean).join(', ')]], null]);
      const senders = new Set();
      for (const [id, at, next] of open.slice(0, MESSAGES_MAX)) {
        const [value, from, , off] = data.messages[id];
        rows.push([2, [['added', at === step ? '*m ' : 'm '], ['label', full(value, 200)], ['dim', ' from ' + from + ', sent at ' + origin(at)],
          ['cause', next ? ', arrives at ' + number(next) : '']], at]);
        const queued = data.queued && senders.has(from) ? 'an earlier message from ' + from + ' must arrive first' : null;
        const why = refusal ?? queued ?? (step >= data.stage ? off : null);
        if (why) note(4, 'bad', 'cannot: ' + why);
        senders.add(from);
      }
      if (open.length > MESSAGES_MAX) note(4, 'dim', 'and ' + (open.length - MESSAGES_MAX) + ' more');
      for (const [place, [value, length, set]] of timers.entries()) {
        rows.push([2, [['added', set === step && step > 0 ? '*t ' : 't '], ['label', full(value, 200)], ['', ' ' + length],
          ['dim', ' set at ' + origin(set)]], set]);
        if (waits[place]) note(4, 'bad', 'cannot: ' + waits[place]);
      }
    }
    if (!rows.length) note(0, '', 'no event is possible');
    const lost = [...new Set(listedIn(1).map(([id]) => id))];
    lost.slice(0, MESSAGES_MAX).map((id) => data.messages[id]).forEach(([value, from, to], i) => (
      note(2, 'removed', 'x' + (i + 1) + ' ' + full(value, 200) + ' ' + from + ' → ' + to + ', lost')));
    if (lost.length > MESSAGES_MAX) note(4, 'dim', 'and ' + (lost.length - MESSAGES_MAX) + ' more');
    if (data.caveat) note(0, 'bad', data.caveat);
    if (idle.length) note(0, 'dim', 'nothing new for ' + idle.join(', '));
    note(0, '', '');
    note(0, 'dim', 'm message  t timer  * new at this step');
    return rows;
  }

  /** The rows of the step panel. @type {(step: number) => Array} */
  function stepRows(step) {
    const here = data.steps[step];
    const causes = [];
    for (let effect = here; effect.walk !== null; effect = data.steps[effect.walk]) {
      if (causes.length === CAUSES_MAX) { causes.push([3, [['dim', '…']], effect.walk]); break; }
      causes.push([3, [['cause', number(effect.walk) + ' ' + effect.via + ' '], ['', data.steps[effect.walk].facts[0]]], effect.walk]);
    }
    if (causes.length) causes.unshift([0, [['strong', 'because of']], null]);
    return [[0, [['strong', number(step) + ' '], ['', here.facts[0]]], null], ...here.step, ...causes];
  }

