// The frame around the views: read-only mode, reverse proxies, themes and the keyboard.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  checkView, consoleUrl, eventually, expectFailedRequests, openPage, startCluster,
} from "./harness.mjs";
import { reservePort, scratchDir, startProcess } from "./processes.mjs";

const options = ["--allow-host", "console.test"];
const cluster = await startCluster({ options });
const put = (key, target = cluster) => target.call("config/put", { put: { key, value: "blue" } });
await put("color");

const editButton = (page) => page.getByRole("button", { name: "Edit" });

test("off loopback, the console is read-only and explains why", async (t) => {
  const page = await openPage(t, cluster, "#/keys/color", { host: "console.test" });
  await page.getByText("blue").first().waitFor();
  await page.getByText("This only prevents mistakes").click();
  await page.getByText("--ui write").waitFor();
  assert.equal(await page.getByRole("button", { name: /edit|delete|new/i }).count(), 0);
  assert.equal(await page.getByRole("navigation", { name: "Views" }).getByRole("link").count(), 8);
  await checkView(page, "read-only");
});

test("on loopback, or with --ui write, the console offers changes", async (t) => {
  await editButton(await openPage(t, cluster, "#/keys/color")).waitFor();

  const writable = await startCluster({ options: [...options, "--ui", "write"] });
  await put("color", writable);
  const page = await openPage(t, `${writable.members[0].url}/ui/`, "#/keys/color", { host: "console.test" });
  await editButton(page).waitFor();
  assert.equal(await page.getByText("Read-only").count(), 0);
});

test("a rejected host name is explained, and is not reported as an outage", async (t) => {
  const page = await openPage(t, cluster, "icon.svg", { host: "other.test", failing: /\/v1\/|favicon/ });
  await page.goto(new URL("./", page.url()).href);
  await page.getByText("--allow-host other.test").waitFor();
  await page.getByText("Offline").waitFor();
  assert.equal(await page.getByText("is not responding").count(), 0);
});

async function startNginx(upstream, prefix) {
  const port = await reservePort();
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=console.test";
  const files = "-keyout key.pem -out cert.pem";
  execFileSync("openssl", `${request} ${files}`.split(" "), { cwd: scratchDir, stdio: "pipe" });
  const modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  writeFileSync(
    join(scratchDir, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
     http {
       access_log off; ${modules.map((name) => `${name}_temp_path ${name};`).join(" ")}
       server {
         listen 127.0.0.1:${port} ssl; ssl_certificate cert.pem; ssl_certificate_key key.pem;
         location ${prefix} { proxy_pass ${upstream}; }
       }
     }`,
  );
  const nginx = startProcess("/usr/sbin/nginx", ["-p", scratchDir, "-c", "nginx.conf", "-e", "stderr"]);
  await eventually(() => fetch(`http://127.0.0.1:${port}/`).catch(() => assert.fail(nginx.errors)));
  return `https://console.test:${port}${prefix}`;
}

test("every view works behind nginx with TLS, and stays under the path prefix", async (t) => {
  const proxied = await startCluster({ size: 2, options: [...options, "--election-timeout", "4s"] });
  await put("color", proxied);
  const base = await startNginx(new URL("/", await consoleUrl(proxied)).href, "/tools/holdfast/");
  const page = await openPage(t, `${base}ui`, "#/keys", { ignoreHTTPSErrors: true });
  assert.equal(page.url(), `${base}ui/#/keys`);
  const urls = [];
  page.on("request", (request) => urls.push(request.url()));
  await page.reload();
  await page.getByRole("main").getByText("color").first().waitFor();
  await put("through-proxy", proxied);
  await page.getByRole("main").getByText("through-proxy").first().waitFor();

  for (const name of ["Overview", "Activity", "Services", "Locks", "Leases", "Clients", "Usage"]) {
    await page.getByRole("navigation", { name: "Views" }).getByRole("link", { name }).click();
    await page.getByRole("heading", { level: 1, name }).waitFor();
    await page.getByText("Loading…").first().waitFor({ state: "detached" });
  }
  assert.ok(urls.includes(`${base}v1/streams/watch`));
  assert.deepEqual(urls.filter((url) => !url.startsWith(base)), []);

  // The members do not serve TLS, so a link with the page's scheme would be dead.
  expectFailedRequests(page, /\/tools\/holdfast\//);
  await proxied.stop();
  await page.getByText(`Other members: n2 at ${proxied.members[1].address}`).waitFor();
  assert.equal(await page.locator(".banner-stale").getByRole("link").count(), 0);
});

test("the theme follows the system until the user chooses one", async (t) => {
  const page = await openPage(t, cluster, "#/keys", { colorScheme: "dark" });
  const scheme = () => page.evaluate(() => getComputedStyle(document.body).colorScheme);
  assert.equal(await scheme(), "dark");
  await page.getByRole("button", { name: "Switch to the light theme" }).click();
  await page.reload();
  assert.equal(await scheme(), "light");
});

test("the keyboard reaches the content, the views and the search box", async (t) => {
  const page = await openPage(t, cluster, "#/missing");
  const focused = () => page.evaluate(() => document.activeElement.tagName);
  await page.getByRole("heading", { name: "Page not found" }).waitFor();
  for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
  assert.equal(await focused(), "MAIN");

  await page.getByRole("link", { name: "Locks" }).focus();
  for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
  await page.getByRole("searchbox").waitFor();
  await page.keyboard.press("/");
  assert.equal(await focused(), "INPUT");
  assert.equal(await page.getByRole("searchbox").inputValue(), "");
});
