// Usage: streamlit.cjs ORIGIN...
// A user at each origin uploads a file. For each file "round-N" that appears in DATA, they all click once more.
const { existsSync, writeFileSync } = require('node:fs');
const { chromium } = require('playwright-core');

const { CHROMIUM, DATA, ROUNDS, SCREENSHOTS } = process.env;

async function visit(browser) {
  const users = [];
  for (const origin of process.argv.slice(2)) {
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    await page.goto(origin);
    await page.setInputFiles('input[type=file]', { name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.alloc(1000) });
    const line = await page.getByText('0 clicks, 1000 bytes').textContent();
    users.push({ page, instance: line.split(':')[0] });
  }
  writeFileSync(`${DATA}/done-0`, '');
  for (let round = 1; round <= Number(ROUNDS); round++) {
    while (!existsSync(`${DATA}/round-${round}`)) await users[0].page.waitForTimeout(100);
    for (const { page, instance } of users) {
      await page.waitForSelector('[data-test-connection-state=CONNECTED][data-test-script-state=notRunning]');
      await page.getByRole('button', { name: 'Count' }).click();
      await page.getByText(`${instance}: ${round} clicks, 1000 bytes`).waitFor({ timeout: 30_000 })
        .finally(() => page.screenshot({ path: `${SCREENSHOTS}/streamlit.png` }));
    }
    writeFileSync(`${DATA}/done-${round}`, '');
  }
}

chromium.launch({ executablePath: CHROMIUM, args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*'] })
  .then(browser => visit(browser).finally(() => browser.close()));
