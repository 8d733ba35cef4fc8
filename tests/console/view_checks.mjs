// Checks that apply to every view: accessibility in both themes, and the layout on a phone.
import assert from "node:assert/strict";
import { join } from "node:path";
import { requirePackage } from "./browser.mjs";
import { eventually } from "./processes.mjs";

const NARROW = { width: 400, height: 800 };

const nextFrame = (page) => page.evaluate("new Promise(requestAnimationFrame)");

async function inBothThemes(page, action) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await nextFrame(page);
    await action(colorScheme);
  }
}

async function whileNarrow(page, action) {
  const original = page.viewportSize();
  await page.setViewportSize(NARROW);
  await nextFrame(page);
  await action();
  await page.setViewportSize(original);
}

export async function checkAccessibility(page) {
  // Unlike a script element, `evaluate` is exempt from the Content Security Policy.
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(requirePackage("axe-core").source);
  await inBothThemes(page, async (theme) => {
    // Preloading would fetch the style sheet again, and only the rules about media need it.
    const violations = await page.evaluate(
      "axe.run({ preload: false, resultTypes: ['violations'] }).then((results) => results.violations)",
    );
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${theme} theme, ${id}: ${node.html}\n${node.failureSummary}`),
    );
    assert.deepEqual(found, []);
  });
}

export async function checkNarrowLayout(page) {
  await whileNarrow(page, () =>
    eventually(async () => {
      const width = await page.evaluate("document.documentElement.scrollWidth");
      assert.ok(width <= NARROW.width, `the page is ${width} px wide in a window of ${NARROW.width} px`);
    }),
  );
}

export async function screenshots(page, name) {
  const directory = process.env.HOLDFAST_SCREENSHOTS;
  if (!directory) return;
  const save = (variant) =>
    page.screenshot({ path: join(directory, `${name}-${variant}.png`), fullPage: true });
  await inBothThemes(page, save);
  await whileNarrow(page, () => save("narrow"));
}

export async function checkView(page, name) {
  await screenshots(page, name);
  await checkAccessibility(page);
  await checkNarrowLayout(page);
}
