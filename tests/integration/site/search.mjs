// Searches the site in Chromium, and opens the expected page, which must be one of the first three results.
// Usage: search.mjs CHROMIUM SITE-URL QUERY PAGE
import assert from "node:assert/strict";
import { chromium } from "playwright-core";

const [executablePath, site, query, path] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath });
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await page.goto(site);
  await page.getByRole("searchbox", { name: "Search" }).fill(query);

  const results = page.locator("#search-results .item-title a");
  await results.first().waitFor();
  const paths = await results.evaluateAll((links) => links.map((link) => link.pathname));
  assert.ok(paths.slice(0, 3).includes(path), `The results are ${paths.join(", ")}`);

  const [opened] = await Promise.all([page.waitForEvent("popup"), results.nth(paths.indexOf(path)).click()]);
  await opened.locator("#toc li.active").first().waitFor({ timeout: 120_000 });
} finally {
  await browser.close();
}
