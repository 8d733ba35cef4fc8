import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { checkView, eventually, expectFailedRequests, openPage, startCluster } from "./harness.mjs";

const cluster = await startCluster();
for (const key of ["shop/color", "bank/secret"]) await cluster.cli("put", key, "1");
const ana = await cluster.addUser("ana", [["read,write", "keys:shop/"]]);
const guest = await cluster.addUser("guest");
const root = await cluster.enableAuth();

const offeredViews = (page) =>
  page.getByRole("navigation", { name: "Views" }).getByRole("link").allInnerTexts();
const loginsOf = async ({ user }) =>
  (await cluster.call("auth/listTokens", { user })).tokens.filter(({ login }) => login);

async function submit(page, { user, password }) {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

test("a wrong password is explained, and opens no password dialog of the browser", async (t) => {
  const page = await openPage(t, cluster);
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  expectFailedRequests(page, /auth\/logIn/);
  const rejected = page.waitForResponse(/auth\/logIn/);
  await submit(page, { user: "guest", password: "wrong" });
  assert.equal((await rejected).status(), 401);
  assert.doesNotMatch((await (await rejected).headerValue("WWW-Authenticate")) ?? "", /basic/i);
  await page.getByRole("alert").getByText(/password/).waitFor();
  await checkView(page, "login");
});

test("the token travels in Authorization, survives a reload, and is revoked by logging out", async (t) => {
  const page = await openPage(t, cluster, "#/locks", { login: root });
  await page.getByRole("heading", { level: 1, name: /Locks/ }).waitFor();
  const all = ["Overview", "Activity", "Services", "Locks", "Keys", "Leases", "Clients", "Usage"];
  assert.deepEqual(await offeredViews(page), all);

  const request = page.waitForRequest(/auth\/show/);
  await page.reload();
  const [, token] = /^Bearer (.+)$/.exec((await request).headers().authorization);
  assert.deepEqual(await page.context().storageState(), { cookies: [], origins: [] });

  expectFailedRequests(page, /\/v1\//); // Requests in flight lose their token.
  await page.getByRole("button", { name: "Log out" }).click();
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  await assert.rejects(cluster.call("auth/show", {}, { token }), { code: "invalid_token" });
});

test("a restricted user starts at the permitted prefix and sees no errors", async (t) => {
  const page = await openPage(t, cluster, "#/", { login: ana });
  await page.getByRole("main").getByText("color").first().waitFor();
  assert.deepEqual(await offeredViews(page), ["Overview", "Activity", "Locks", "Keys", "Leases", "Clients"]);
  assert.doesNotMatch(await page.getByRole("main").innerText(), /bank|permission|could not/);

  await page.evaluate(() => (location.hash = "#/usage"));
  await page.getByText("holdfast role grant ROLE administer cluster").waitFor();
  await checkView(page, "no-access");
});

test("a user without permissions is told what to ask for", async (t) => {
  const page = await openPage(t, cluster, "#/keys", { login: guest });
  await page.getByText("You do not have access to this view").waitFor();
  assert.deepEqual(await offeredViews(page), ["Overview", "Clients"]);
});

test("after a login has expired, the view continues with its input", async (t) => {
  const page = await openPage(t, cluster, "#/keys", { login: ana });
  await page.getByRole("main").getByText("color").first().waitFor();
  await page.getByRole("searchbox").fill("col");
  expectFailedRequests(page, /\/v1\//);
  for (const { id } of await loginsOf(ana)) await cluster.call("auth/revokeToken", { user: "ana", id });
  await cluster.call("config/put", { put: { key: "shop/collar", value: "1" } });

  await page.getByRole("dialog", { name: "Your login has expired" }).waitFor();
  await submit(page, ana);
  await page.getByRole("main").getByText("collar").first().waitFor();
  await eventually(async () => assert.equal(await page.getByRole("dialog").count(), 0));
  assert.equal(await page.getByRole("searchbox").inputValue(), "col");
});

test("with TLS, a client certificate replaces the login", async (t) => {
  const [member] = cluster.members;
  const directory = join(cluster.directory, "certs");
  await cluster.cli("cert", "member", "n1", "127.0.0.1", "--dir", directory);
  await cluster.cli("cert", "client", "ana", "--dir", directory);
  await member.kill();
  await member.start(["--certs", join(directory, "n1"), "--tls", "optional"]);
  await member.waitForProbe("readyz");

  const origin = `https://${member.address}`;
  const anonymous = await openPage(t, `${origin}/ui/`, "#/", { ignoreHTTPSErrors: true, login: ana });
  await anonymous.getByRole("main").getByText("color").first().waitFor();

  const [certPath, keyPath] = ["cert.pem", "key.pem"].map((name) => join(directory, "ana", name));
  const clientCertificates = [{ origin, certPath, keyPath }];
  const page = await openPage(t, `${origin}/ui/`, "#/", { ignoreHTTPSErrors: true, clientCertificates });
  await page.getByRole("main").getByText("color").first().waitFor();
  await page.getByRole("banner").getByText("ana").waitFor();
  assert.equal(await page.getByRole("button", { name: "Log out" }).count(), 0);
});
