// Uses the console as an operator does. Arguments: the URL of the master, and a directory for screenshots.
// A line on stdout asks the test to do something to the cluster.
'use strict';
const assert = require('assert'), fs = require('fs'), os = require('os');
const {chromium} = require('playwright-core'), axe = require('axe-core');
const [url, shots] = process.argv.slice(2);

// samples returns files for the previews. A script in one of them would leave a mark on the console's origin.
function samples() {
  const script = '<script>localStorage.ran = "yes"</script>', html = `\n<!doctype html></pre>${script}<img src=x onerror="localStorage.ran = 1">`;
  const sound = Buffer.alloc(44 + 60 * 8000, 128); // a minute of silence: 8 kHz, 8 bits, mono
  sound.write('RIFF....WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data', 'latin1');
  sound.writeUInt32LE(sound.length - 8, 4);
  sound.writeUInt32LE(sound.length - 44, 40);
  return {
    'page.html': html, 'page.pdf': html, 'forged.pdf': '%PDF-' + html,
    'drawing.svg': `<svg xmlns="http://www.w3.org/2000/svg">${script}</svg>`,
    'long.txt': 'a line\n'.repeat(20000), 'sound.wav': sound,
    'report.pdf': `%PDF-1.4\n%${script}\n1 0 obj<</Type/Catalog/Pages 2 0 R/OpenAction<</S/JavaScript/JS(localStorage.ran = 1)>>>>endobj\n` +
      '2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]>>endobj\ntrailer<</Root 1 0 R>>\n',
  };
}

// frameOf waits for a frame in which test returns true. It polls, because the frames of a PDF navigate and change processes while they load.
async function frameOf(page, test) {
  const pause = ms => new Promise(resolve => setTimeout(resolve, ms).unref());
  for (const end = Date.now() + 60000; Date.now() < end; await pause(100)) {
    for (const frame of page.frames()) if (await Promise.race([frame.evaluate(test).catch(() => false), pause(2000)])) return frame;
  }
  throw new Error(`no frame with ${test} among ${page.frames().map(frame => frame.url().slice(0, 40))}`);
}

// uploadMany interrupts uploads in all ways. It begins in a folder, and ends at the list of buckets.
async function uploadMany(page, look) {
  const see = text => page.getByText(text).first().waitFor(), click = name => page.getByRole('button', {name}).click();
  const choose = (names, text) => page.setInputFiles('[type=file]', names.map(name => ({name, mimeType: 'text/plain', buffer: Buffer.from(text.repeat(1024))})));
  const stored = names => page.evaluate(names => Promise.all(names.map(async name => {
    const response = await fetch(document.getElementById('drop').dataset.to + encodeURIComponent(name));
    return response.ok ? (await response.text())[0] : '-';
  })).then(all => all.join('')), names);
  const answer = async (how, cause) => (await Promise.all([page.waitForEvent('dialog').then(dialog => dialog[how]().then(() => dialog)), cause()]))[0];
  const link = () => page.getByRole('link', {name: 'Buckets'}).first().click();
  await page.route(/slow$/, route => route.request().method() === 'PUT' || route.continue()); // that upload never ends

  const names = ['<i>a', 'b', 'c'];
  await choose(['<i>a', 'b', 'slow', 'c'], '1');
  await see(/2 of 4 files, 2.0 KiB of 4.0 KiB, [1-9][\d.]* \w+\/s/);
  assert.match((await answer('dismiss', link)).message(), /Only 2 of 4 files/);
  assert.equal((await answer('dismiss', () => page.evaluate(() => void setTimeout(() => location.reload())))).type(), 'beforeunload');
  await choose(['d'], '1');
  await click('Cancel');
  await see('2 uploaded, 3 canceled.');
  assert.equal(await stored(names), '11-');

  await choose(names, '2');
  await see('<i>a exists already');
  await look('upload');
  await click('Skip all');
  await see('1 uploaded, 2 skipped.');
  assert.equal(await stored(names), '112');

  await choose(names, '3');
  await see('0 of 3 files');
  await choose(['b'], '4');
  await click('Replace all');
  await see('b exists already'); // the answer does not cover a later choice
  await click('Cancel');
  await see('3 uploaded, 1 canceled.');
  assert.equal(await stored(names), '333');

  await choose(['slow'], '5');
  await Promise.all([page.waitForURL(/buckets$/), answer('accept', link)]);
  await page.unrouteAll({behavior: 'ignoreErrors'});
}

async function browse(page) {
  const faults = [];
  page.on('pageerror', error => faults.push(error.message));
  page.on('console', line => line.text().includes('Content Security Policy') && faults.push(line.text()));
  page.on('request', request => request.url().startsWith(url) || !request.url().startsWith('http') || faults.push(request.url()));
  const see = text => page.getByText(text).first().waitFor();
  const leave = async how => {
    await page.waitForLoadState();
    await Promise.all([page.waitForEvent('load'), how()]);
  };
  const follow = name => leave(() => page.getByRole('link', {name, exact: true}).first().dispatchEvent('click'));
  const press = name => leave(() => page.getByRole('button', {name, exact: true}).first().click());
  const act = async (title, fields = {}) => {
    const form = page.locator('details', {has: page.getByText(title, {exact: true})});
    if (await form.getAttribute('open') === null) await form.locator('summary').press('Enter');
    for (const [label, value] of Object.entries(fields)) await form.getByLabel(label).fill(value);
    await leave(() => form.locator('button').press('Enter'));
  };
  // look checks contrast, labels and width: light on a desk, and dark on a telephone.
  const look = async name => {
    await page.evaluate(axe.source);
    for (const [colorScheme, width] of [['dark', 390], ['light', 1200]]) {
      await page.emulateMedia({colorScheme});
      await page.setViewportSize({width, height: 700});
      // The page must hold still meanwhile. One that is hidden does.
      const {violations} = await page.evaluate(async () => {
        Object.defineProperty(document, 'hidden', {value: true, configurable: true});
        await refresh();
        return window.axe.run({preload: false}).finally(() => delete document.hidden);
      });
      faults.push(...violations.map(v => `${name}, ${colorScheme}: ${v.id}: ${v.nodes[0].html}`));
      assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
      assert(await page.$$eval('.tabs a, .subtabs a', tabs => tabs.every(tab => tab.offsetHeight < 40)), `a tab of ${name} has two lines`);
      if (shots) await page.screenshot({path: `${shots}/${name}-${colorScheme}.png`, fullPage: true});
    }
  };

  await page.goto(url);
  await see('Everything is all right');
  await page.keyboard.press('Tab');
  assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Skip to the content');
  await follow('Volumes');
  await follow('Log in');
  await look('login');
  await page.getByText('No key?').click();
  await page.getByLabel('Password').pressSequentially(fs.readFileSync((await page.textContent('pre')).replace('sudo cat ', ''), 'utf8').trim());
  await leave(() => page.keyboard.press('Enter'));
  await act('Create volumes', {'How many': '2', Collection: 'pictures', Replication: '001'});
  await see('Done.');

  await follow('Overview');
  console.log('kill');
  await see(/The volume server .* is down/);
  await page.locator('.finding', {hasText: /The volume server .* is down/}).locator('summary').press('Enter');
  await see('Repair: begins in');
  await see('Create all missing copies now');
  await look('overview');
  console.log('restart');
  await page.getByText(/is down|Degraded:/).first().waitFor({state: 'detached'});
  await see('the metadata of files and objects has only one');
  await page.getByText('Create all missing copies now').first().waitFor({state: 'detached'});
  await page.locator('.stack').waitFor();
  await page.locator('.chart').first().waitFor();
  assert.deepEqual(await page.locator('#figures h2').allTextContents(), ['Space', 'S3 traffic', 'Background work']);
  assert.doesNotMatch(await page.innerText('#figures'), /slots|Blobs/);
  assert(await page.evaluate(() => document.getElementById('figures').offsetHeight < 600), 'the overview needs more than one screen');

  await follow('Servers');
  await see('S3 gateway');
  await look('servers');
  await follow('Volumes');
  const last = await page.textContent('tr:last-child td');
  await follow('Volume');
  assert.equal(await page.textContent('td'), last);
  await follow(last);
  await page.getByText('Set erasure coding').first().click();
  await see('No common scheme fits');
  await look('volume');

  await follow('Buckets');
  await page.getByLabel('Name of a new bucket').fill('photos');
  await press('Create bucket');
  const odd = '<i>\n.svg';
  await page.setInputFiles('[type=file]', [{name: 'shot.png', mimeType: 'image/png', buffer: await page.screenshot()},
    {name: odd, mimeType: 'image/svg+xml', buffer: Buffer.from('<svg/>')}]);
  await page.waitForFunction(() => document.querySelector('.icon img')?.naturalWidth === 72);
  await look('bucket');
  await follow('shot.png');
  await page.waitForFunction(() => document.querySelector('img').naturalWidth === 1200);
  await press('Create link');
  await see('The link expires');
  await look('object');
  await follow('photos');
  await page.getByLabel('Select all').check();
  const [archive] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', {name: 'Download'}).click()]);
  assert(fs.readFileSync(await archive.path()).includes('<svg/>'));
  await press('Delete');
  await see('Delete 2 objects');
  await press('Delete');
  await see('There are no objects here');

  await follow('Settings');
  await look('access');
  await follow('Protection');
  await press('Enable object lock');
  await press('Enable object lock');
  await follow('Lifecycle');
  await page.getByLabel('Name of a new rule').fill('old');
  await page.getByLabel('Remove old versions after days').fill('30');
  await press('Preview rule');
  await press('Add rule');
  await look('settings');
  await follow('Objects');
  await page.setInputFiles('[type=file]', {name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('text')});
  await see('1 uploaded');
  await follow('notes.txt');
  await press('Delete');
  await press('Delete');
  await follow('Show deleted');
  await follow('notes.txt');
  await press('Restore');
  await see('The version was restored');
  await look('versions');

  await follow('photos');
  const folder = fs.mkdtempSync(os.tmpdir() + '/upload');
  try {
    fs.mkdirSync(folder + '/trip/day', {recursive: true});
    for (const [name, content] of Object.entries(samples())) fs.writeFileSync(`${folder}/trip/day/${name}`, content);
    await page.getByLabel('Upload folder').setInputFiles(folder + '/trip');
    await see(`${Object.keys(samples()).length} uploaded`);
  } finally {
    fs.rmSync(folder, {recursive: true});
  }
  await page.getByLabel('Select trip/').check();
  await press('Delete');
  await press('Delete');
  await follow('Show deleted');
  await press('Restore folder');
  await press('Restore');
  await see(`Restored ${Object.keys(samples()).length} objects`);
  await uploadMany(page, look);
  await follow('photos');
  await follow('trip/');
  await follow('day/');
  for (const name of ['page.html', 'drawing.svg', 'page.pdf']) {
    await follow(name);
    assert.equal(await page.textContent('pre.preview'), samples()[name]);
    if (name === 'page.html') await look('text');
    // A link may also lead straight to the content.
    const direct = await page.context().newPage();
    await assert.rejects(direct.goto(page.url().replace('/object?', '/data?')), /Download|ABORTED/);
    await direct.close();
    await follow('day');
  }
  await follow('long.txt');
  await see('These are the first 64.0 KiB');
  assert.equal((await page.textContent('pre.preview')).length, 65536);
  await follow('day');
  await follow('sound.wav');
  await page.waitForFunction(() => document.querySelector('audio').seekable.length && document.querySelector('audio').seekable.end(0) === 60);
  await page.$eval('audio', audio => new Promise(resolve => Object.assign(audio, {onseeked: resolve, currentTime: 50})));
  await look('sound');
  for (const name of ['forged.pdf', 'report.pdf']) {
    await follow('day');
    await follow(name);
    // The probe is a script in the PDF's own document, so it has more power than any script in the PDF.
    const shown = await frameOf(page, () => document.contentType === 'application/pdf');
    assert.deepEqual(await shown.evaluate(() => [() => document.cookie, () => localStorage.length, () => top.document.title].map(reach => {
      try {
        return reach();
      } catch (error) {
        return error.name;
      }
    }).concat(origin)), ['SecurityError', 'SecurityError', 'SecurityError', 'null'], `${name} can reach the console`);
    assert.equal(await page.$eval('iframe', frame => frame.contentDocument), null, 'the document has the origin of the console');
  }
  // The browser's viewer shows the number of pages once it has read the document.
  const viewer = await frameOf(page, () => location.protocol === 'chrome-extension:');
  await viewer.locator('#pagelength', {hasText: '1'}).waitFor({state: 'attached'});
  await look('pdf');
  assert.equal(await page.evaluate(() => localStorage.ran), undefined);

  await follow('Files');
  const name = '<b> "a"; -r &\né.html', content = '<script>document.title = "ran"</script>';
  await page.evaluate(([name, content]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([content], name, {type: 'text/html'}));
    document.dispatchEvent(new DragEvent('drop', {dataTransfer}));
  }, [name, content]);
  await see('1 uploaded');
  await look('files');
  await follow(name);
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByText('Download').click()]);
  assert.equal(fs.readFileSync(await download.path(), 'utf8'), content);
  await act('Move', {'New path': '/old/page.html'});
  await see('Done.');
  await follow('Back');
  await follow('old/');
  await see('page.html');
  await act('Delete with all contents');
  await see('needs your confirmation');
  await look('consent');
  await press('Yes, do it');
  await see('Done.');
  await follow('Back');
  await see('1 item');

  await follow('Users and keys');
  await follow('Policies');
  await page.getByLabel('Bucket').fill('photos');
  await press('Fill in the editor');
  assert.match(await page.getByRole('textbox', {name: 'Policy'}).inputValue(), /arn:aws:s3:::photos\/\*/);
  await page.getByRole('textbox', {name: 'Name'}).fill('listing');
  await page.getByRole('textbox', {name: 'Policy'}).fill('{"Statement": {"Effect": "Allow", "Action": "s3:List*", "Resource": "*"}}');
  await press('Save');
  await follow('Groups');
  await page.getByRole('textbox', {name: 'Name'}).fill('team');
  await press('Create group');
  await follow('Users');
  await page.getByRole('textbox', {name: 'Name'}).fill('app');
  await page.getByLabel('Rights').fill('Read:photos');
  await page.getByLabel('team').check();
  await page.getByLabel('listing').check();
  await press('Create user');
  assert.match(await page.innerText('tbody'), /app\s+Read:photos\s+team\s+listing/);
  await look('users');
  await follow('Edit');
  await page.getByLabel('team').uncheck();
  await press('Save');
  assert.match(await page.innerText('tbody'), /app\s+Read:photos\s+listing/);

  await follow('Access keys');
  await follow('Create key');
  await page.getByRole('textbox', {name: 'Name'}).fill('gallery');
  await page.getByLabel('photos').check();
  await press('Create key');
  await look('key');
  const [accessKey, secretKey] = await page.locator('.snippet pre').allTextContents();
  await press('Log out');
  await follow('Files');
  await page.getByLabel('Access key').fill(accessKey);
  await page.getByLabel('Secret key').fill(secretKey);
  await press('Log in');
  await see('This page is for administrators');
  assert.equal(await page.innerText('header nav'), 'Buckets');
  assert.deepEqual(faults, []);
}

(async () => {
  const browser = await chromium.launch({executablePath: process.env.CHROMIUM, args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*']});
  const page = await (await browser.newContext()).newPage();
  page.setDefaultTimeout(60000);
  try {
    await browse(page);
  } catch (error) {
    console.error(error, await page.innerText('body'));
    process.exitCode = 1;
  } finally {
    await browser.close();
  }
})();
