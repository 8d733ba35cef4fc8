// The tab's stream: what it costs, and how the page reports a member that has failed.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { checkView, consoleUrl, eventually, openPage, startCluster } from "./harness.mjs";

const cluster = await startCluster({ size: 3 });
const [member, ...others] = cluster.members;
// A single member has no elections, which would fail requests while the browser loads the machine.
const single = await startCluster();

const put = (key, target = cluster) => target.call("config/put", { put: { key, value: "1" } });
const listed = (page, key) => page.getByRole("main").getByText(key, { exact: true }).first().waitFor();
const live = (page) => page.getByRole("banner").getByText("Live", { exact: true }).waitFor();

/** A headless browser never hides a tab. */
function setHidden(page, hidden) {
  return page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden);
}

test("a watch that the member has no capacity for is retried less and less often", async (t) => {
  const page = await openPage(t, single, "#/services");
  await page.evaluate(() => {
    const { fetch } = window;
    const ended = 'event: ended\ndata: {"id":"members","error":{"code":"overloaded","message":"full"}}\n\n';
    window.openings = [];
    window.fetch = async (url, options) => {
      const response = await fetch(url, options);
      if (!String(url).endsWith("streams/watch")) return response;
      window.openings.push(performance.now());
      const start = (controller) => controller.enqueue(new TextEncoder().encode(ended));
      return new Response(response.body.pipeThrough(new TransformStream({ start })), response);
    };
  });
  await page.getByRole("link", { name: "Keys" }).click();
  await eventually(async () => {
    const openings = await page.evaluate(() => window.openings);
    assert.ok(openings.at(-1) - openings.at(-2) > 1800);
  });
});

test("a tab has one stream, which is closed while the tab is hidden", async (t) => {
  await put("first", single);
  const page = await openPage(t, single, "#/services");
  const open = new Set();
  let requests = 0;
  page.on("request", (request) => {
    ++requests;
    if (request.url().endsWith("streams/watch")) open.add(request);
  });
  for (const end of ["requestfailed", "requestfinished"]) page.on(end, (request) => open.delete(request));
  await page.getByRole("link", { name: "Keys" }).click();
  await listed(page, "first");
  await eventually(() => assert.equal(open.size, 1));

  await setHidden(page, true);
  await eventually(() => assert.equal(open.size, 0));
  const requestsWhenHidden = requests;
  await put("while-hidden", single);
  await page.waitForTimeout(2500); // Longer than the silence that a visible tab would report.
  assert.equal(requests, requestsWhenHidden);
  assert.equal(await page.getByRole("alert").count(), 0);

  await setHidden(page, false);
  await listed(page, "while-hidden");
  await eventually(() => assert.equal(open.size, 1));
});

test("six visible tabs stay live and leave a connection for a seventh", async (t) => {
  const pages = [await openPage(t, single, "#/keys")];
  while (pages.length < 7) {
    await live(pages.at(-1));
    pages.push(await openPage(t, single, "#/keys", { context: pages[0].context() }));
  }
  for (const key of ["seen-by-all", "seen-again"]) {
    await put(key, single);
    for (const page of pages) await listed(page, key);
  }
  for (const page of pages) await live(page);
});

const notResponding = "Member n1 is not responding.";
const faults = {
  partitioned: {
    // To the page's member, silent peers look the same as a network partition.
    cause: () => others.forEach((other) => other.pause()),
    repair: () => others.forEach((other) => other.resume()),
    message: "Member n1 has no leader.",
  },
  hung: { cause: () => member.pause(), repair: () => member.resume(), message: notResponding },
  gone: { cause: () => member.kill(), repair: () => member.start(), message: notResponding },
};

/** Returns the time until the banner appears. The page takes the time, so that Playwright adds no delay. */
async function timeToReport(page, cause) {
  const report = await page.evaluateHandle(() => ({
    at: new Promise((resolve) => {
      const check = () => document.querySelector(".banner-stale") && resolve(Date.now());
      new MutationObserver(check).observe(document.body, { childList: true, subtree: true });
    }),
  }));
  const causedAt = Date.now();
  await cause();
  await page.getByRole("navigation", { name: "Other members" }).waitFor();
  return (await report.evaluate(({ at }) => at)) - causedAt;
}

for (const [name, { cause, repair, message }] of Object.entries(faults)) {
  test(`a member that is ${name} is reported within 3 s, and the page recovers`, async (t) => {
    await eventually(() => put("before"));
    const page = await openPage(t, member, "#/keys", { failing: /\/v1\// });
    await listed(page, "before");

    // A loaded machine can delay any single attempt.
    const timesMs = [];
    do {
      await live(page);
      timesMs.push(await timeToReport(page, cause));
      try {
        await page.getByText(message).waitFor();
        await page.getByText(/The data on this page is \d+ s old/).waitFor();
        await listed(page, "before");
        for (const other of others) {
          const link = page.getByRole("link", { name: `Open ${other.name}` });
          assert.equal(await link.evaluate(({ href }) => href), `${other.url}/ui/#/keys`);
        }
        if (name === "gone" && timesMs.length === 1) await checkView(page, "member-gone");
      } finally {
        await repair();
      }
      const key = `after-${name}-${timesMs.length}`;
      await eventually(() => put(key));
      await listed(page, key);
    } while (timesMs.at(-1) > 3000 && timesMs.length < 4);
    t.diagnostic(`reported after ${timesMs.join(", ")} ms`);
    assert.ok(timesMs.at(-1) <= 3000);
    await page.getByText(message).waitFor({ state: "detached" });
  });
}

test("behind a load balancer, the sidebar stops naming a member that is gone", async (t) => {
  const [first, second] = await Promise.all([member, others[0]].map(consoleUrl));
  const balancer = createServer((socket) => {
    const { port } = new URL(member.running ? first : second);
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
  });
  await once(balancer.listen(0, "127.0.0.1").unref(), "listening");
  const url = `http://127.0.0.1:${balancer.address().port}/ui/`;
  const page = await openPage(t, url, "#/keys", { failing: /\/v1\// });
  // The periodic refresh of the session would also correct the name, but only after many seconds.
  await page.addInitScript(() => {
    const original = setInterval;
    globalThis.setInterval = (run, everyMs) => (everyMs < 10_000 ? original(run, everyMs) : 0);
  });
  await page.reload();
  await page.getByRole("banner").getByText("Live n1").waitFor();
  await member.kill();
  await page.getByRole("banner").getByText("Live n2").waitFor();
});
