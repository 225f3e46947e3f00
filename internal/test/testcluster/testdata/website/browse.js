// Visits the site of docs/tasks/website.md, and tries the console from a site on the console's host.
// Arguments: the ports of the websites and of the console. VISITOR and AUTHOR each hold an access key and its secret key.
'use strict';
const assert = require('assert'), http = require('http');
const {chromium} = require('playwright-core');
const [sitePort, consolePort] = process.argv.slice(2);

async function followLinks(context) {
  const page = await context.newPage(), site = `http://blog.localhost:${sitePort}`;
  const follow = async (link, path, title) => {
    await page.getByRole('link', {name: link}).click();
    await page.waitForURL(site + path);
    assert.equal(await page.innerText('h1'), title);
  };
  await page.goto(site);
  assert.equal(await page.$eval('h1', h1 => getComputedStyle(h1).color), 'rgb(0, 128, 0)');
  await follow('About', '/about/', 'About');
  await follow('Team', '/about/our%20team.html', 'Team');
  await follow('Home', '/', 'Home');
  await follow('Gone', '/gone.html', 'No such page');
}

async function logIn(page, ui) {
  const [key, secret] = process.env.VISITOR.split(' ');
  await page.getByLabel('Access key').fill(key);
  await page.getByLabel('Secret key').fill(secret);
  await page.getByRole('button', {name: 'Log in', exact: true}).click();
  await page.waitForURL(`${ui}/buckets`);
  return page.innerText('.account span');
}

// authorsCookie logs the site's author in, outside of the visitor's browser.
function authorsCookie(host) {
  const [key, secret] = process.env.AUTHOR.split(' ');
  return new Promise((resolve, reject) => http.request({host: '127.0.0.1', port: consolePort, method: 'POST', path: '/ui/login', agent: false,
    headers: {Host: `${host}:${consolePort}`, 'Content-Type': 'application/x-www-form-urlencoded'}},
  response => response.resume().statusCode === 303 ? resolve(response.headers['set-cookie'][0].split(';')[0]) : reject(new Error(response.statusCode))).
    on('error', reject).end(new URLSearchParams({key, secret, browser: 'of-the-author'}).toString()));
}

async function shareHost(context, host) {
  const ui = `http://${host}:${consolePort}/ui`, site = await context.newPage(), page = await context.newPage();
  await site.goto(`http://${host}:${sitePort}/ui/page`); // the error page, at a path that gets the console's cookie
  const plant = async path => site.evaluate(cookie => document.cookie = cookie, `${await authorsCookie(host)}; Path=${path}`);
  const post = (path, fields) => site.evaluate(([url, fields]) => fetch(url, {method: 'POST', mode: 'no-cors', credentials: 'include',
    body: new URLSearchParams(fields)}).catch(() => {}).then(() => {}), [ui + path, fields]);

  // The site can't plant a login with a form or with a cookie, even if it blocks the console's script file.
  const [key, secret] = process.env.AUTHOR.split(' ');
  await post('/login', {key, secret});
  assert.deepEqual(await context.cookies(), []);
  await plant('/ui/');
  await page.route('**/live.js', route => route.abort());
  await page.goto(`${ui}/buckets`, {waitUntil: 'commit'});
  await page.waitForURL(`${ui}/login?*`);
  await page.unroute('**/live.js');
  const visitor = await logIn(page, ui);
  assert.notEqual(visitor, 'author');

  // A cookie with a longer path comes before the visitor's own cookie.
  await plant('/ui/settings');
  await page.goto(`${ui}/settings?bucket=other&show=website`, {waitUntil: 'commit'});
  assert.equal(await page.innerText('.account span'), visitor);

  // The site can't use the login: it reads neither the cookie nor a page, and can't send a form even with the right token.
  await site.goto(`http://${host}:${sitePort}/ui/page`);
  assert.deepEqual(await site.evaluate(async url => {
    const frame = document.body.appendChild(Object.assign(document.createElement('iframe'), {src: url}));
    await new Promise(resolve => frame.onload = resolve);
    return [document.cookie, localStorage.length, frame.contentDocument, await fetch(url, {credentials: 'include'}).then(r => r.status, () => 'blocked')];
  }, `${ui}/buckets`), ['', 0, null, 'blocked']);
  await post('/settings?bucket=other', {do: 'website', kind: 'A website', token: await page.getAttribute('#browser', 'data-token')});
  await page.reload();
  assert.equal(await page.getByLabel('Serve as').inputValue(), 'No website');
  return page;
}

async function publishInConsole(page) {
  await page.getByLabel('Serve as').selectOption({index: 2});
  await page.getByRole('button', {name: 'Save'}).click();
  await page.getByText('the bucket is public').waitFor();
  assert.match(await page.getByLabel('Serve as').inputValue(), /single-page/);
  await page.getByRole('link', {name: 'Objects', exact: true}).click();
  await page.waitForURL(/objects/);
  await page.getByLabel('Upload files').setInputFiles({name: 'index.html', mimeType: 'text/html', buffer: Buffer.from('<h1>App</h1>')});
  await page.getByText('1 uploaded').waitFor();
  const response = await page.goto(`http://other.localhost:${sitePort}/users/7`);
  assert.deepEqual([response.status(), await page.innerText('h1')], [200, 'App']);
}

(async () => {
  const browser = await chromium.launch({executablePath: process.env.CHROMIUM,
    args: ['--host-resolver-rules=MAP *.localhost 127.0.0.1, MAP store.test 127.0.0.1, MAP * ~NOTFOUND']});
  const newContext = async () => {
    const context = await browser.newContext();
    context.setDefaultTimeout(60000);
    return context;
  };
  try {
    await followLinks(await newContext());
    await shareHost(await newContext(), 'store.test'); // browsers send no Sec-Fetch-Site here
    await publishInConsole(await shareHost(await newContext(), 'blog.localhost'));
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  } finally {
    await browser.close();
  }
})();
