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
  // The forms may hold what the visitor has typed, so they are swapped only when other actions are on offer.
  const offers = page => [...page.querySelectorAll('#actions details')].map(e => e.dataset.about).join();
  if (answer.ok && offers(fresh) !== offers(document)) document.getElementById('actions').replaceWith(fresh.getElementById('actions'));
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

function bytes(n) {
  const power = Math.floor(Math.log2(Math.max(n, 1)) / 10);
  return power ? `${(n / 1024 ** power).toFixed(1)} ${'KMGTP'[power - 1]}iB` : `${Math.round(n)} B`;
}

// put reports whether the file was stored, and false if its name is taken. It uses XMLHttpRequest because fetch does not say how far an upload is.
function put(url, file, signal, onProgress) {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const request = new XMLHttpRequest();
    request.open('PUT', url);
    request.responseType = 'json';
    request.setRequestHeader('X-Form-Token', drop.dataset.token);
    request.upload.onprogress = e => onProgress(e.loaded);
    request.onloadend = () => [201, 412].includes(request.status) ? resolve(request.status === 201) :
      reject(new Error(request.response?.error ?? 'The connection broke. Your key may have no right to write here.'));
    signal.onabort = () => request.abort();
    request.send(file);
  });
}

// An Upload sends files one after the other. Files that are chosen meanwhile join it.
class Upload {
  files = [];
  listings = []; // one promise for each choice of files
  failures = [];
  stopper = new AbortController();
  stored = 0;
  skipped = 0;
  finished = 0;
  totalBytes = 0;
  finishedBytes = 0;
  sentBytes = 0;
  begun = performance.now();

  add(entries) {
    const choice = {}; // "Replace all" must not reach files that are chosen later
    const list = async () => {
      for await (const [name, file] of walk(entries)) {
        if (this.stopper.signal.aborted) return;
        this.files.push({name, file, choice});
        this.totalBytes += file.size;
      }
    };
    this.listings.push(list().catch(error => this.failures.push(`Not all files could be read: ${error.message}`)));
  }

  get count() {
    return `${this.finished} of ${this.files.length} files`;
  }

  show(bytesInFlight = 0) {
    const done = this.finishedBytes + bytesInFlight, seconds = Math.max(performance.now() - this.begun, 1) / 1000;
    drop.querySelector('progress').value = (done + this.finished) / (this.totalBytes + this.files.length || 1);
    drop.querySelector('#sent').textContent = `${this.count}, ${bytes(done)} of ${bytes(this.totalBytes)}, ${bytes((this.sentBytes + bytesInFlight) / seconds)}/s`;
  }

  // ask returns "skip" or "replace".
  ask(name) {
    const box = drop.querySelector('#conflict'), asked = performance.now(), {signal} = this.stopper;
    signal.throwIfAborted();
    box.firstChild.textContent = `${name} exists already. What should happen to files that exist?`;
    box.hidden = false;
    return new Promise((resolve, reject) => {
      box.onclick = e => e.target.value && resolve(e.target.value);
      signal.onabort = () => reject(signal.reason);
    }).finally(() => {
      box.hidden = true;
      this.begun += performance.now() - asked; // the wait must not lower the rate
    });
  }

  // send reports whether the file was stored, and false if it was skipped.
  async send({name, file, choice}) {
    const url = drop.dataset.to + encodeURIComponent(name), {signal} = this.stopper;
    const store = query => put(url + query, file, signal, sent => this.show(sent));
    if (choice.existing !== 'replace') {
      // A key that may not read learns only from the PUT that the name is taken.
      if (!(await fetch(url, {method: 'HEAD', redirect: 'manual', signal})).ok && await store('')) return true;
      choice.existing ??= await this.ask(name);
    }
    return choice.existing === 'replace' && store('&replace=yes');
  }

  async run() {
    for (this.show(); ; this.finished++) {
      while (this.listings.length) await this.listings.shift(); // so that the total is right
      const next = this.files[this.finished];
      if (!next) return;
      this.show();
      try {
        if (await this.send(next)) {
          this.stored++;
          this.sentBytes += next.file.size;
        } else {
          this.skipped++;
        }
      } catch (error) {
        if (this.stopper.signal.aborted) return;
        this.failures.push(`${next.name} was not uploaded: ${error.message}`);
      }
      this.finishedBytes += next.file.size;
    }
  }

  get outcome() {
    const shown = 20, others = {skipped: this.skipped, failed: this.failures.length, canceled: this.files.length - this.finished};
    const counts = Object.entries(others).map(([what, n]) => n ? `, ${n} ${what}` : '').join('');
    return [`${this.stored} uploaded${counts}.`, ...this.failures.slice(0, shown)].join('\n') + (this.failures.length > shown ? '\n…' : '');
  }
}

let upload = null; // that is running

async function startUpload(entries) {
  if (!entries.length) return;
  if (upload) return upload.add(entries);
  const controls = drop.querySelector('#uploading'), note = drop.querySelector('output');
  upload = new Upload();
  upload.add(entries);
  controls.hidden = false;
  note.value = '';
  await upload.run();
  controls.hidden = true;
  note.value = upload.outcome;
  note.className = upload.failures.length ? 'bad' : '';
  upload = null;
  await refresh().catch(() => document.getElementById('lost').hidden = false);
}

// askBeforeLeaving has its own question for links, because the browser's question can't say what is at stake, and some phones never ask it.
function askBeforeLeaving() {
  document.addEventListener('click', e => {
    if (!upload || !e.target.closest('a:not([href^="#"])') || e.ctrlKey || e.metaKey || e.shiftKey) return;
    if (confirm(`Only ${upload.count} are done. Leave this page, and cancel the upload?`)) upload.stopper.abort();
    else e.preventDefault();
  });
  addEventListener('beforeunload', e => upload && !upload.stopper.signal.aborted && e.preventDefault());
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
  askBeforeLeaving();
  drop.querySelector('#cancel').onclick = () => upload.stopper.abort();
  drop.onchange = e => {
    startUpload([...e.target.files]);
    e.target.value = '';
  };
  document.ondragover = e => e.preventDefault();
  document.ondrop = e => {
    e.preventDefault();
    startUpload([...e.dataTransfer.items].filter(item => item.kind === 'file').map(item => item.webkitGetAsEntry() ?? item.getAsFile()));
  };
}
