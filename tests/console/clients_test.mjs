// The Clients view. The tests run in order, and the later tests use authentication.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, eventually, openPage, startCluster } from "./harness.mjs";
import { expectRows, expectText, rowsOf } from "./page_text.mjs";

const cluster = await startCluster();

const TOKENS = "Tokens that need attention";
const put = (key, value, login) => cluster.call("config/put", { put: { key, value } }, login);
const grant = (login) => cluster.call("leases/grant", { ttlMs: 600_000 }, login);
const rowWith = (page, label, text) => rowsOf(page, label).filter({ hasText: text });

/** Repeats the write until the page shows its prefix, because the member reports only recent requests. */
function expectBusyPrefix(page, key, pattern, login) {
  return eventually(async () => {
    await put(key, "1", login);
    const rows = await rowsOf(page, "Busiest prefixes").allInnerTexts();
    assert.match(rows.join(" ").replace(/\s+/g, " "), pattern);
  });
}

test("without authentication, each address is an account", async (t) => {
  await Promise.all([grant(), grant(), grant()]);
  const page = await openPage(t, cluster, "#/clients");
  await expectRows(page, "Accounts", [/^127\.0\.0\.1 .* 3 –$/]);
  await expectBusyPrefix(page, "shop/cart/1", /keys shop\/cart\/ 127\.0\.0\.1 \d/);
  await page.getByText("No quotas").waitFor();
  for (const name of ["By user and address", TOKENS]) {
    assert.equal(await page.getByRole("heading", { name }).count(), 0);
  }
  await checkView(page, "clients-open");
});

test("quotas show their scopes and use, and the overview links to a full quota", async (t) => {
  await put("shop/large", "x".repeat(90_000));
  await put("bank/large", "x".repeat(20_000));
  const shop = [{ kind: "keys", begin: "shop/", end: "shop0" }, { kind: "locks", begin: "a", end: "a\0" }];
  const bank = [{ kind: "keys", begin: "bank/", end: "bank0" }];
  const other = [{ kind: "services", begin: MARKUP, end: "m" }];
  await cluster.call("cluster/setQuota", { name: "shop", scopes: shop, bytes: 70 * 1024 });
  await cluster.call("cluster/setQuota", { name: "bank", scopes: bank, bytes: 10 * 1024, warn: true });
  await cluster.call("cluster/setQuota", { name: MARKUP, scopes: other, bytes: 1 << 20 });
  const page = await openPage(t, cluster);
  await page.getByRole("heading", { name: "Quota nearly full" }).waitFor();
  await page.getByRole("link", { name: "Show the quotas" }).click();
  await expectRows(page, "Quotas", [
    /^bank keys bank\/\* [\d.]+ KiB of 10\.0 KiB Full only warns$/,
    /^shop keys shop\/\* locks a [\d.]+ KiB of 70\.0 KiB Nearly full$/,
    /onerror.* services from .*onerror.* before m 0 B of 1\.0 MiB OK$/,
  ]);
  await checkView(page, "clients-quotas");
});

test("every field of a report is shown, with its text as text", async (t) => {
  const page = await openPage(t, cluster, "#/clients");
  const use = {
    user: "shop", address: "", load: 620_000, resource: "time", requestsPerMinute: 120_000,
    rejectedPerMinute: 12, failedLoginsPerMinute: 5, receivedPerSecond: 2048, sentPerSecond: 3 << 20,
    loopMicrosPerSecond: 700_000, connections: 200, watches: 60_000, leases: 40, logins: 7,
  };
  const token = { id: "00000000000000aa", user: MARKUP, address: "::1", lastUsedMs: Date.now() };
  const json = {
    accounts: [use, { ...use, user: MARKUP }, { ...use, user: "(removed users)" }],
    addresses: [{ ...use, address: "127.0.0.2" }],
    prefixes: [{ kind: "locks", prefix: MARKUP, user: "shop", address: "", requestsPerMinute: 9000 }],
    tokens: [
      { ...token, ended: true, expiresMs: 0 },
      { ...token, id: "00000000000000bb", expiring: true, expiresMs: Date.now() + 9_000_000 },
      { ...token, id: "00000000000000cc" },
    ],
    missing: ["n2", MARKUP],
  };
  await page.route("**/v1/cluster/clients", (route) => route.fulfill({ json }));
  const numbers = "62% event loop 120,000 12 rejected 2.0 KiB in 3.0 MiB out 70% 200 60,000 40";
  await expectRows(page, "Accounts", [RegExp(`^shop ${numbers} 7 5 failed/min$`), /onerror/, /^\(removed/]);
  await expectRows(page, "By user and address", [RegExp(`^shop 127.0.0.2 ${numbers} – 5 failed/min$`)]);
  await expectRows(page, "Busiest prefixes", [/^locks .*onerror.* shop 9,000$/]);
  await expectRows(page, TOKENS, [/onerror.* ::1 Ended 0+aa .* ago$/, /Expires in 2 h \d+ min 0+bb /]);
  await page.getByText("before you restart a member").waitFor();
  await page.getByText("before the old token expires").waitFor();
  await page.getByText(`The clients of n2, ${MARKUP} are missing`).waitFor();
  assert.equal(await page.getByRole("link", { name: "(removed users)" }).count(), 0);
  await checkView(page, "clients");

  json.addresses = Array.from({ length: 20 }, (_, index) => ({ ...use, address: `127.0.0.${index}` }));
  const longer = page.waitForRequest((request) => request.postData()?.includes('"limit":500'));
  await page.getByRole("link", { name: "Show up to 500 rows" }).click();
  await longer;
});

test("an operator sees all users, selects a user, and sees an ended token", async (t) => {
  const root = await cluster.enableAuth();
  const team = await cluster.addUser(MARKUP, [["read,write", "keys:team/"]]);
  await grant(team);
  const page = await openPage(t, cluster, "#/clients", { login: root });
  await rowWith(page, "Accounts", "root").waitFor();
  await rowWith(page, "Accounts", MARKUP).getByRole("link").click();
  await page.reload();
  await page.getByRole("heading", { name: `Clients of ${MARKUP}` }).waitFor();
  await expectRows(page, "Accounts", [/onerror.* 1 0$/]);
  await expectRows(page, "By user and address", [/onerror.* 127\.0\.0\.1 /]);
  await expectBusyPrefix(page, "team/a", /^keys team\/ \S*onerror\S* \d+$/, team);
  await checkView(page, "clients-user");

  // A new password ends the token, but not the watch.
  const { token } = await cluster.call("auth/issueToken", { user: MARKUP, ttlMs: 600_000 });
  const stream = new AbortController();
  t.after(() => stream.abort());
  const response = await fetch(`${cluster.members[0].url}/v1/streams/watch`, {
    method: "POST",
    headers: { Authorization: `Bearer ${token}` },
    body: JSON.stringify({ watches: [{ id: "1", keys: { range: { prefix: "team/" } } }] }),
    signal: stream.signal,
  });
  await response.body.getReader().read();
  await cluster.call("auth/change", { action: "setPassword", name: MARKUP, password: "roses in june" });
  await expectText(rowsOf(page, TOKENS), /onerror.* 127\.0\.0\.1 Ended [\da-f]{16} /);
});

test("a user who may not read the cluster sees only its own clients and quotas", async (t) => {
  const ana = await cluster.addUser("ana", [["read,write", "keys:shop/"]]);
  const page = await openPage(t, cluster, "#/clients", { login: ana });
  await expectRows(page, "Accounts", [/^ana .* 1$/]);
  await expectRows(page, "By user and address", [/^ana 127\.0\.0\.1 /]);
  await expectRows(page, "Quotas", [/^shop /]);
  await page.getByText("only your own clients").waitFor();
  assert.doesNotMatch(await page.getByRole("main").innerText(), /root|bank|could not/);
  await checkView(page, "clients-own");
});

test("without a quorum, the report names the missing member and still lists the quotas", async (t) => {
  const pair = await startCluster({ size: 2 });
  const quota = { name: "all", scopes: [{ kind: "keys" }], bytes: 1 << 20 };
  await eventually(() => pair.call("cluster/setQuota", quota));
  await pair.call("cluster/quotas");
  await pair.members[1].kill();
  const page = await openPage(t, pair, "#/clients", { failing: /\/v1\// });
  await page.getByText("The clients of n2 are missing").waitFor();
  await rowWith(page, "Accounts", "127.0.0.1").waitFor();
  await expectRows(page, "Quotas", [/^all keys \* /]);
});
