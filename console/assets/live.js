// Keeps the figures of a page current, uploads files, shows PDFs, and helps to select and to copy. Everything else works without a script.
'use strict';

// refresh loads the page again and swaps the parts that have changed. It leaves alone what is selected, and keeps the focus.
async function refresh() {
  const answer = await fetch(location.href, {signal: AbortSignal.timeout(15000)});
  if (answer.redirected) return location.assign(answer.url); // the login is over
  const fresh = new DOMParser().parseFromString(await answer.text(), 'text/html');
  if (fresh.getElementById('browser').dataset.token !== document.getElementById('browser').dataset.token) return location.replace(answer.url); // another login
  for (const part of document.querySelectorAll('[data-part]')) {
    const next = fresh.getElementById(part.id);
    const selected = !getSelection().isCollapsed && getSelection().containsNode(part, true);
    const opened = [...part.querySelectorAll('details[open]')].map(e => e.dataset.about);
    for (const e of next.querySelectorAll('details')) e.open = opened.includes(e.dataset.about);
    if (next.innerHTML === part.innerHTML || selected) continue;
    const focused = part.contains(document.activeElement) && document.activeElement.outerHTML;
    part.replaceChildren(...next.childNodes);
    [...part.querySelectorAll('a, button, summary')].find(e => e.outerHTML === focused)?.focus({preventScroll: true});
  }
  showSelection();
}

async function stayCurrent() {
  if (!document.hidden) document.getElementById('lost').hidden = await refresh().then(() => true, () => false);
  setTimeout(stayCurrent, Number(document.body.dataset.live));
}
if ('live' in document.body.dataset) setTimeout(stayCurrent, 1500);

const picks = () => [...document.querySelectorAll('[type=checkbox][name=pick]')];

function showSelection() {
  const all = document.getElementById('all'), count = picks().filter(box => box.checked).length;
  if (!all) return;
  all.checked = count > 0 && count === picks().length;
  all.indeterminate = count > 0 && !all.checked;
  for (const button of document.querySelectorAll('#selected button')) button.disabled = count === 0;
}
addEventListener('pageshow', showSelection);
document.addEventListener('change', e => {
  if (e.target.id === 'all') for (const box of picks()) box.checked = e.target.checked;
  showSelection();
});

// A thumbnail that fails gives way to the icon below it.
document.addEventListener('error', e => e.target.matches('.icon img') && e.target.remove(), true);

// Browsers offer navigator.clipboard only over TLS and on loopback, so the text is selected and copied.
document.addEventListener('click', e => {
  if (!e.target.matches('[data-copy]')) return;
  getSelection().selectAllChildren(e.target.previousElementSibling);
  if (document.execCommand('copy')) e.target.textContent = 'Copied';
});

// showPDF passes the content to a frame without an origin. A blob: URL that is created here would have the console's origin.
async function showPDF(frame) {
  if (navigator.pdfViewerEnabled === false) throw new Error('This browser has no PDF viewer.');
  const response = await fetch(frame.dataset.content, {redirect: 'error'});
  if (!response.ok) throw new Error(`The download got status ${response.status}.`);
  const content = await response.blob();
  frame.addEventListener('load', () => frame.contentWindow.postMessage(content, '*'), {once: true});
  frame.src = frame.dataset.frame;
  frame.hidden = false;
}
const pdf = document.getElementById('pdf');
if (pdf) showPDF(pdf).catch(error => pdf.replaceWith(Object.assign(document.createElement('p'),
  {className: 'caption', textContent: `The preview failed. ${error.message}`})));

const drop = document.getElementById('drop');

// put uses XMLHttpRequest because fetch does not say how far an upload is.
function put(url, file, bar) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('PUT', url);
    request.responseType = 'json';
    request.setRequestHeader('X-Form-Token', drop.dataset.token);
    request.upload.onprogress = e => bar.value = e.loaded / (e.total || 1);
    request.onloadend = () => request.status === 201 ? resolve() : reject(new Error(request.status === 412 ?
      'The name exists already.' : request.response?.error ?? 'The connection broke. Your key may have no right to write here.'));
    request.send(file);
  });
}

// upload takes pairs of a name and a file.
async function upload(files) {
  const bar = drop.querySelector('progress'), note = drop.querySelector('output');
  let stored = 0, failures = '';
  for await (const [name, file] of files) {
    bar.hidden = false;
    note.value = name;
    const url = drop.dataset.to + encodeURIComponent(name);
    try {
      const exists = (await fetch(url, {method: 'HEAD', redirect: 'manual'})).ok;
      if (exists && !confirm(`Replace ${name}?`)) continue;
      await put(url + (exists ? '&replace=yes' : ''), file, bar);
      stored++;
    } catch (error) {
      failures += `\n${name} was not uploaded: ${error.message}`;
    }
  }
  bar.hidden = true;
  note.value = `${stored} uploaded.${failures}`;
  await refresh();
}

// walk yields the files of what was dropped or chosen.
async function* walk(entries) {
  for (const entry of entries) {
    if (entry instanceof File) {
      yield [entry.webkitRelativePath || entry.name, entry];
    } else if (entry.isFile) {
      yield [entry.fullPath.slice(1), await new Promise((resolve, reject) => entry.file(resolve, reject))];
    } else {
      const reader = entry.createReader();
      for (let some; (some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject))).length;) yield* walk(some);
    }
  }
}

if (drop) {
  const start = entries => upload(walk(entries)).catch(error => drop.querySelector('output').value += `\nStopped: ${error.message}`);
  drop.onchange = e => {
    start([...e.target.files]);
    e.target.value = '';
  };
  document.ondragover = e => e.preventDefault();
  document.ondrop = e => {
    e.preventDefault();
    start([...e.dataTransfer.items].filter(item => item.kind === 'file').map(item => item.webkitGetAsEntry() ?? item.getAsFile()));
  };
}
