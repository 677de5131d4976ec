// Usage: visit.cjs APPLICATION ROUND
// One user's visit in Chromium. They log in only in round 1, and upload a photo in each round.
const assert = require('node:assert/strict');
const { readFileSync } = require('node:fs');
const { chromium } = require('playwright-core');

const { CHROMIUM, DATA, ORIGIN, PASSWORD, SCREENSHOTS } = process.env;
const [name, round] = process.argv.slice(2);

const pending = new Set();

// settle waits until all requests have ended.
async function settle(page) {
  const deadline = Date.now() + 120_000;
  do {
    assert.ok(Date.now() < deadline, `no response to ${[...pending].map(request => request.url())}`);
    await page.waitForTimeout(500);
  } while (pending.size > 0);
}

async function submit(page, fields, button) {
  await settle(page); // scripts may still clear fields, or move the focus
  for (const [selector, value] of Object.entries(fields)) await page.fill(selector, value);
  await Promise.all([page.waitForEvent('load'), page.click(button)]);
}

// upload returns the URL of the photo.
const applications = {
  wordpress: {
    async logIn(page) {
      await page.goto('/');
      await submit(page, { '#weblog_title': 'Blog', '#user_login': 'Admin', '#pass1': PASSWORD, '#admin_email': 'admin@example.com' }, '#submit');
      await page.goto('/wp-admin');
      await submit(page, { '#user_login': 'Admin', '#user_pass': PASSWORD }, '#wp-submit');
    },
    async upload(page, photo) {
      await page.goto('/hello-world/');
      await page.waitForSelector('#wpadminbar');
      await page.goto('/wp-admin/upload.php');
      const response = page.waitForResponse('**/async-upload.php');
      await page.setInputFiles('input[type=file]', photo);
      const { data } = await (await response).json();
      await page.waitForSelector(`.attachment img[src*="photo${round}"]`);
      return data.url;
    },
  },
  mediawiki: {
    async logIn(page) {
      await page.goto('/wiki/Special:UserLogin');
      await submit(page, { '#wpName1': 'Admin', '#wpPassword1': PASSWORD }, '#wpLoginAttempt');
    },
    async upload(page, photo) {
      await page.goto('/wiki/Special:Upload');
      await page.setInputFiles('#wpUploadFile', photo);
      await submit(page, { '#wpDestFile': `Photo${round}.png` }, '[name=wpUpload]');
      return page.getAttribute('.fullMedia a', 'href');
    },
  },
  django: {
    async logIn(page) {
      await page.goto('/admin/');
      await submit(page, { '#id_username': 'Admin', '#id_password': PASSWORD }, '[type=submit]');
    },
    async upload(page, photo) {
      await page.goto('/admin/photos/photo/add/');
      await page.setInputFiles('#id_file', photo);
      await submit(page, {}, '[name=_continue]');
      return page.getAttribute('.file-upload a', 'href');
    },
  },
};

async function visit(browser) {
  const cookies = `${DATA}/cookies.json`, photo = `${DATA}/photo${round}.png`, problems = [];
  const page = await browser.newPage({ baseURL: ORIGIN, storageState: round === '1' ? undefined : cookies });
  page.setDefaultTimeout(120_000);
  page.on('request', request => {
    if (request.isNavigationRequest()) pending.clear();
    pending.add(request);
  });
  for (const end of ['requestfinished', 'requestfailed']) page.on(end, request => pending.delete(request));
  page.on('pageerror', error => problems.push(error.message));
  page.on('response', response => {
    const asset = ['script', 'stylesheet', 'image', 'font'].includes(response.request().resourceType());
    const wrongType = asset && response.ok() && response.headers()['content-type']?.startsWith('text/html');
    if (response.status() >= 400 || wrongType) problems.push(`${response.status()} ${response.url()}`);
  });
  try {
    if (round === '1') await applications[name].logIn(page);
    const download = await page.request.get(await applications[name].upload(page, photo));
    assert.ok(readFileSync(photo).equals(await download.body()), `${download.status()} ${download.url()} is not the upload`);
    await settle(page);
    assert.deepEqual(problems, []);
    await page.context().storageState({ path: cookies });
  } finally {
    await page.screenshot({ path: `${SCREENSHOTS}/${name}-${round}.png` });
  }
}

chromium.launch({ executablePath: CHROMIUM, args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] })
  .then(browser => visit(browser).finally(() => browser.close()));
