  // The lecture view: the picture in large type, the diagram up to the present step, and one sentence. Nothing later is shown.

  const TITLE = document.title;
  /** The largest type of the picture in pixels, the largest zoom of the diagram, and the least width of its labels. */
  const [TYPE_MAX, ZOOM_MAX, LABELS_MIN] = [34, 1.6, 200];
  /** The number of characters across the window up to which type can be read from the back of a room. */
  const COLUMNS_MAX = 84;

  /** Whether a part of the picture is a remark in smaller type: the legend, or a disk. @type {(lines: Array, row: number, at: number) => boolean} */
  function isRemark(lines, row, at) {
    const line = lines[row];
    const isLegend = line.length === 1 && row > 0 && row === lines.length - 1;
    return at === line.length - 1 && line[at][0] === 'dim' && (isLegend || line.some(([role]) => role === 'node'));
  }
  /** @type {(step: number) => Array} */
  const pictureAt = (step) => data.pictures.steps[step].map((line) => data.pictures.lines[line]);

  /** Chooses one size for the pictures of all steps, so that nothing moves while stepping. @type {() => void} */
  function fitLecture() {
    let [columns, rows] = [20, 1];
    for (const lines of [...data.pictures.steps.keys()].map(pictureAt)) {
      rows = Math.max(rows, lines.length);
      lines.forEach((line, row) => {
        const texts = line.filter((_, at) => !isRemark(lines, row, at)).map(([, text]) => text);
        columns = Math.max(columns, [...texts.join('')].length);
      });
    }
    const lanes = Number($('scroll').querySelector('svg').getAttribute('width'));
    // The picture takes what the lanes leave. If its type would be too small there, it gets the whole width below the diagram.
    const beside = Math.min(Math.max(columns * 0.61 * TYPE_MAX + 40, innerWidth / 2), Math.max(innerWidth * 0.55, innerWidth - 1.1 * lanes));
    const isWide = beside - 40 < columns * 0.61 * Math.min(TYPE_MAX, innerWidth / COLUMNS_MAX / 0.61);
    const wanted = isWide ? innerWidth * 0.58 : beside;
    document.body.classList.toggle('wide', isWide);
    document.querySelector('main').style.setProperty('--board', Math.min(45, 2 + rows * 5.2) + 'vh');
    const room = innerWidth - wanted - 2;
    const hasLabels = room >= 1.2 * (lanes + LABELS_MIN);
    document.body.classList.toggle('bare', !hasLabels);
    document.querySelector('main').style.setProperty('--slide', wanted + 'px');
    const { clientWidth, clientHeight } = $('board');
    $('board').style.setProperty('--type', Math.min(TYPE_MAX, (clientWidth - 40) / (columns * 0.61), clientHeight / (rows * 1.4)) + 'px');
    $('trace').style.zoom = see.lecture ? Math.min(ZOOM_MAX, room / (lanes + (hasLabels ? LABELS_MIN : 0))) : '';
  }

  /** Makes the type of a box smaller until its text fits, since a remote cannot scroll. @type {(box: HTMLElement) => void} */
  function shrink(box) {
    for (let percent = 100; percent >= 40; percent -= 5) {
      box.style.fontSize = 'calc(var(--type, 1em) * ' + percent / 100 + ')';
      if (box.scrollHeight <= box.clientHeight) return;
    }
  }

  function slide() {
    const { steps, chapters, findings } = data.lecture;
    const reached = (list) => list.findLast(([step]) => step <= see.step)?.[1] ?? '';
    $('chapter').textContent = reached(chapters);
    $('progress').textContent = 'step ' + number(see.step) + ' of ' + number(last);
    ['sentence', 'effects', 'remark'].forEach((id, i) => { $(id).textContent = steps[see.step][i]; });
    const here = findings.filter(([step]) => step === see.step).map(([, text]) => text);
    const earlier = findings.findLast(([step]) => step < see.step);
    $('finding').replaceChildren(...here.slice(0, 1));
    $('finding').className = data.bad ? 'bad' : 'good';
    if (earlier && !here.length) $('finding').append(make('span', 'earlier', 'step ' + number(earlier[0]) + ': ' + earlier[1]));
    if (here.length > 1) $('finding').append(make('span', 'earlier', here[1]));
    const lines = pictureAt(see.step);
    $('board').replaceChildren(...lines.map((line, row) => (
      make('div', '', ...line.map(([role, text], at) => make('span', role + (isRemark(lines, row, at) ? ' remark' : ''), text))))));
    ['words', 'told', 'board'].map($).forEach(shrink);
    document.body.classList.toggle('told', see.step >= (findings.at(-1)?.[0] ?? 0));
    const from = drawn.lecture ? drawn.step : null;
    trace();
    // Arrows belong to their deliveries, so those that arrive later are hidden. The rest of the future is cut off.
    const moved = from === null ? elements : elements.slice(Math.min(from, see.step), Math.max(from, see.step) + 1);
    for (const element of moved.flat()) element.classList.toggle('future', Number(element.dataset.step) > see.step);
    const band = elements[see.step].find((element) => element.classList.contains('band'));
    $('scroll').style.height = Number(band.getAttribute('y')) + Number(band.getAttribute('height')) + 'px';
    $('trace').scrollTop = $('trace').scrollHeight;
  }

  /** @type {(on: boolean) => void} */
  function lecture(on) {
    see.lecture = on;
    [see.filter, see.lit, see.found] = [null, null, []];
    document.body.classList.toggle('lecture', on);
    document.title = on ? 'Lecture' : TITLE;
    $('slide').hidden = !on;
    $('scroll').style.height = '';
    fitLecture();
  }
  window.addEventListener('resize', () => {
    if (!see.lecture) return;
    fitLecture();
    draw();
  });

