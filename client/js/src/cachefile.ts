// Ref: docs/internals/formats/resolver.md.
import { createHash, randomUUID } from "node:crypto";
import { constants } from "node:fs";
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { isObject } from "./validate.js";
import { ignore } from "./waiting.js";

const MAX_BYTES = 256 * 1024 * 1024;
const TOO_LARGE = "it is larger than 256 MiB";
const NOT_A_FILE = "it is not a regular file";

export interface Contents {
  readonly query: object;
  readonly currentAtMs: number;
  readonly data: unknown;
}

function headerOf(body: Buffer): string {
  return `holdfast-cache 1 ${createHash("sha256").update(body).digest("hex")}\n`;
}

/** Rejects with the reason if the file is unusable, or has none of the queries. */
export async function readCacheFile(path: string, queries: readonly object[]): Promise<Contents> {
  const bytes = await readTrusted(path);
  const bodyStart = bytes.indexOf("\n") + 1;
  const body = bytes.subarray(bodyStart);
  const isIntact = bytes.toString("latin1", 0, bodyStart) === headerOf(body);
  const json: unknown = isIntact && JSON.parse(body.toString());
  if (!isObject(json) || typeof json["currentAtMs"] !== "number") {
    throw new Error("it is damaged or has another format");
  }
  const query = queries.find((one) => JSON.stringify(one) === JSON.stringify(json["query"]));
  if (!query) throw new Error("it belongs to another prefix, service, filter or SDK");
  return { query, currentAtMs: json["currentAtMs"], data: json["data"] };
}

async function readTrusted(path: string): Promise<Buffer> {
  // Without O_NONBLOCK, opening a pipe would wait for a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const status = await file.stat();
    if (!status.isFile()) throw new Error(NOT_A_FILE);
    if (status.size > MAX_BYTES) throw new Error(TOO_LARGE);
    if (process.geteuid) { // Windows has neither user IDs nor these modes.
      if (status.mode & constants.S_IWOTH) throw new Error("all users may write it");
      if (status.uid !== 0 && status.uid !== process.geteuid()) throw new Error("it belongs to another user");
    }
    return await file.readFile();
  } finally {
    await file.close();
  }
}

/** Replaces the file atomically. */
export async function writeCacheFile(path: string, contents: Contents): Promise<void> {
  if ((await stat(path).catch(() => undefined))?.isFile() === false) throw new Error(NOT_A_FILE);
  const body = Buffer.from(JSON.stringify(contents));
  const bytes = Buffer.concat([Buffer.from(headerOf(body)), body]);
  if (bytes.length > MAX_BYTES) throw new Error(TOO_LARGE);
  const temporary = join(dirname(path), `.holdfast-${randomUUID()}.tmp`);
  const file = await open(temporary, "wx", 0o600);
  try {
    await file.writeFile(bytes);
    await file.sync();
    await file.close();
    await rename(temporary, path);
  } catch (error) {
    await file.close().catch(ignore);
    await rm(temporary).catch(ignore);
    throw error;
  }
}

export async function deleteCacheFile(path: string): Promise<void> {
  if ((await stat(path).catch(() => undefined))?.isFile()) await rm(path, { force: true });
}
