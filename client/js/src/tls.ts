import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

import { invalid, messageOf } from "./errors.js";
import { now } from "./time.js";

export const TLS_FILES = ["ca", "cert", "key", "crl"] as const;
type Kind = (typeof TLS_FILES)[number];
export type TlsFiles = Partial<Record<Kind, string>>;

const MAX_FILE_BYTES = 16 << 20;
const CHECK_INTERVAL_MS = 1000;

/** The TLS settings. The files are loaded again after they have changed, so certificates can be rotated. */
export class Tls {
  readonly #files: TlsFiles;
  #context: SecureContext;
  #version: string;
  #checkedAt = now();

  constructor(files: TlsFiles, readonly acceptsAny: boolean, readonly isOptional: boolean) {
    if (("cert" in files) !== ("key" in files)) throw invalid("a client certificate needs both cert and key");
    this.#files = files;
    this.#version = versionOf(files);
    this.#context = load(files);
  }

  context(): SecureContext {
    if (now() - this.#checkedAt < CHECK_INTERVAL_MS) return this.#context;
    this.#checkedAt = now();
    try {
      const version = versionOf(this.#files);
      if (version !== this.#version) this.#context = load(this.#files);
      this.#version = version;
    } catch {
      // The files are being replaced, so the old context stays until the next check.
    }
    return this.#context;
  }
}

function versionOf(files: TlsFiles): string {
  return Object.values(files).map((path) => {
    try {
      const status = statSync(path);
      if (!status.isFile() || status.size > MAX_FILE_BYTES) throw new Error("not a file of up to 16 MiB");
      return [status.ino, status.mtimeMs, status.size];
    } catch (error) {
      throw invalid(`the TLS file ${path} cannot be read: ${messageOf(error)}`);
    }
  }).join();
}

function load(files: TlsFiles): SecureContext {
  const options: SecureContextOptions = {};
  for (const kind of TLS_FILES) {
    const path = files[kind];
    if (path !== undefined) options[kind] = readPem(kind, path);
  }
  try {
    return createSecureContext(options);
  } catch (error) {
    throw invalid(`the TLS files ${Object.values(files).join(", ")} are not usable: ${messageOf(error)}`);
  }
}

/** Parses the file on its own, because Node ignores a malformed CA and names no file in other errors. */
function readPem(kind: Kind, path: string): string | string[] {
  try {
    const pem = readFileSync(path, "utf8").replaceAll("\uFEFF", "");
    if (!pem.includes("-----BEGIN ")) throw new Error("it has no -----BEGIN line");
    if (kind === "crl") return pem.split(/(?=-----BEGIN )/).filter((part) => part.startsWith("-----BEGIN "));
    if (kind !== "key") new X509Certificate(pem);
    else if (/(BEGIN |4,)ENCRYPTED/.test(pem)) throw new Error("it is encrypted: use openssl pkey");
    else createPrivateKey(pem);
    return pem;
  } catch (error) {
    throw invalid(`${path} is not a usable PEM ${kind} file: ${messageOf(error)}`);
  }
}
