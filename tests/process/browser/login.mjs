// Opens the address that `aws login` has printed, signs in with an access key, and presses a button. Prints the code of a remote login.
import { chromium } from "playwright-core";

const { ADDRESS, KEY_ID, KEY_SECRET, BUTTON, CHROMIUM } = process.env;
const browser = await chromium.launch({
  executablePath: CHROMIUM,
  args: ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
});
try {
  const page = await browser.newPage();
  await page.goto(ADDRESS);
  await page.getByLabel("Access key ID").fill(KEY_ID);
  await page.getByLabel("Secret access key").fill(KEY_SECRET);
  await page.getByRole("button", { name: "Sign in", exact: true }).click();
  await page.getByRole("button", { name: BUTTON, exact: true }).click();
  if (ADDRESS.includes("cross-device")) {
    console.log(await page.getByLabel("Authorization code").inputValue());
  } else {
    await page.waitForURL("**/oauth/callback?*", { waitUntil: "commit" });
  }
} finally {
  await browser.close();
}
