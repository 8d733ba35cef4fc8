// Usage: node dev.mjs OUT_DIR MEMBER_URL [PORT] [auto|write]
// Serves a bundle as a member would, so that a change needs no build of holdfastd.
import { readFile } from "node:fs/promises";
import { createServer, request as forward } from "node:http";
import { join } from "node:path";
import { pipeline } from "node:stream";

const [outDir, memberUrl, port = "0", mode = "auto"] = process.argv.slice(2);
if (!outDir || !memberUrl) {
  console.error("usage: node dev.mjs OUT_DIR MEMBER_URL [PORT] [auto|write]");
  process.exit(2);
}

const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const files = new Map([
  ["/ui/", ["index.html", "text/html; charset=utf-8"]],
  ["/ui/console.js", ["console.js", "text/javascript; charset=utf-8"]],
  ["/ui/console.css", ["console.css", "text/css; charset=utf-8"]],
  ["/ui/icon.svg", ["icon.svg", "image/svg+xml"]],
]);

/**
 * @param {import("node:http").IncomingMessage} request
 * @param {import("node:http").ServerResponse} response
 */
async function serve(request, response) {
  const path = (request.url ?? "").split("?")[0];
  /** @type {(type: string, body: string | Buffer) => unknown} */
  const send = (type, body) =>
    response.writeHead(200, { "Content-Type": type, "Content-Security-Policy": policy }).end(body);
  if (path === "/ui") return response.writeHead(302, { Location: "ui/" }).end();
  if (path === "/ui/config.json") return send("application/json", JSON.stringify({ mode }));
  const file = files.get(path);
  if (file) {
    const [name, type] = file;
    return send(type, await readFile(join(outDir, name)));
  }
  const { method, headers } = request;
  const upstream = forward(memberUrl, { path: request.url, method, headers, agent: false }, (reply) => {
    delete reply.headers["www-authenticate"];
    response.writeHead(reply.statusCode ?? 502, reply.headers);
    pipeline(reply, response, () => {});
  });
  upstream.on("error", () => response.destroy());
  response.on("close", () => upstream.destroy());
  request.pipe(upstream);
}

const server = createServer((request, response) => {
  serve(request, response).catch((error) => response.writeHead(500).end(String(error)));
});
server.listen(Number(port), "127.0.0.1", () => {
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`http://127.0.0.1:${address.port}/ui/`);
});
