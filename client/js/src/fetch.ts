// A fetch() that calls services by name. Ref: docs/internals/client-protocol.md#routing.
//
// The global fetch() cannot set the Host header or the TLS name without the package undici. Requests for
// services therefore use node:http, and this module follows redirects as the Fetch Standard specifies.
import * as http from "node:http";
import * as https from "node:https";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

import { invalid, messageOf, RejectedError } from "./errors.js";
import { AttemptFailure, type Destination, type Outgoing, send } from "./fetchattempt.js";
import { withProperties } from "./fetchresponse.js";
import { GlobalFetch } from "./globalfetch.js";
import type { Resolver, ResolverOptions } from "./resolver.js";
import * as check from "./validate.js";
import { ignore, settles } from "./waiting.js";

export interface FetchOptions {
  /** The caller's zone. Instances in the nearest zone receive the requests. */
  near?: string | undefined;
  /** The names of the services that contain capital letters, which a URL converts to lower case. */
  services?: readonly string[] | undefined;
  /** Returns further options for the resolver of a service, such as `tags` or `cacheFile`. */
  resolverOptions?: ((service: string) => ResolverOptions) | undefined;
  /** The options of tls.createSecureContext() for HTTPS requests to services, such as `ca`. */
  secureContext?: SecureContextOptions | undefined;
  /** Rejects a certificate that is valid only for the instance's address. */
  requireServiceName?: boolean | undefined;
}

type OpenResolver = (service: string, options: ResolverOptions) => Promise<Resolver>;

/** Each service has its own connections, because a connection is verified for one service. */
interface Service extends Destination {
  readonly resolver: Promise<Resolver>;
}

const CHECKS: check.Checks<FetchOptions> = {
  near: check.text,
  services: check.arrayOf(check.nonEmptyText),
  resolverOptions: check.callback,
  secureContext: check.expecting("an object", check.isObject),
  requireServiceName: check.flag,
};

const MAX_ATTEMPTS = 3;
const MAX_REDIRECTS = 20;
/** Node's servers close an idle connection after 5 s, and a request must not race with that. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 4000 };
const IDEMPOTENT_METHODS = ["GET", "HEAD", "OPTIONS"];
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const BODY_HEADERS =
  ["content-encoding", "content-language", "content-length", "content-location", "content-type"];
const CREDENTIAL_HEADERS = ["authorization", "cookie", "proxy-authorization"];

/** Keeps the caller's Request referenced, because Node stops aborting the signal of a collected Request. */
const inputs = new WeakMap<Request, unknown>();

/** @internal */
export function createFetch(openResolver: OpenResolver, options: FetchOptions): typeof fetch {
  check.fields("the options", options, CHECKS);
  const router = new Router(openResolver, options);
  const routed: typeof fetch = async (input, init) => {
    globalFetch.observe();
    const location = input instanceof Request ? input.url : input;
    if (serviceOf(location) === undefined) return globalFetch.send(input, init);
    const request = new Request(input, init);
    inputs.set(request, input);
    try {
      return await followRedirects(router, await toOutgoing(request), (url, rest) =>
        globalFetch.send(url, { ...init, ...rest }));
    } catch (error) {
      request.body?.cancel(error).catch(ignore);
      request.signal.throwIfAborted();
      if (error instanceof TypeError && error.message === "fetch failed") throw error;
      // eslint-disable-next-line preserve-caught-error -- callers expect the system's error as the cause
      throw new TypeError("fetch failed", { cause: error instanceof AttemptFailure ? error.cause : error });
    }
  };
  const globalFetch = new GlobalFetch(routed);
  return routed;
}

/** Sends requests to the instances of services, and repeats failed attempts. */
class Router {
  readonly #openResolver: OpenResolver;
  readonly #options: FetchOptions;
  readonly #secureContext: SecureContext | undefined;
  readonly #services = new Map<string, Service>();
  /** The option `services`, by lower-case name. */
  readonly #exactNames = new Map<string, string>();

  constructor(openResolver: OpenResolver, options: FetchOptions) {
    this.#openResolver = openResolver;
    this.#options = { ...options };
    for (const name of new Set(options.services)) {
      const other = this.#exactNames.get(name.toLowerCase());
      if (other) throw invalid(`services contains ${other} and ${name}, which a URL cannot distinguish`);
      this.#exactNames.set(name.toLowerCase(), name);
    }
    try {
      this.#secureContext = options.secureContext && createSecureContext(options.secureContext);
    } catch (error) {
      throw invalid(`secureContext is not usable: ${messageOf(error)}`);
    }
  }

  async send(name: string, outgoing: Outgoing): Promise<Response> {
    const { signal } = outgoing.request;
    signal.throwIfAborted();
    const service = this.#services.get(name) ?? this.#open(name);
    await settles(service.resolver, { signal });
    signal.throwIfAborted();
    const { picker } = await service.resolver;
    picker.countRequest();
    for (const tried: string[] = []; ;) {
      const instance = picker.pick(tried);
      if (!instance) throw this.#unavailable(name);
      tried.push(instance.id);
      const call = picker.openCall(instance);
      try {
        return await send(outgoing, service, instance,
          { ...call, record: (outcome) => picker.record(instance, outcome) });
      } catch (error) {
        call.close();
        if (signal.aborted || tried.length === MAX_ATTEMPTS) throw error;
        if (!(error instanceof AttemptFailure)) throw error;
        if (error.stage === "connecting") continue;
        if (!(error.stage === "handshake" || isRepeatable(outgoing)) || !picker.takeRetry()) throw error;
      }
    }
  }

  #unavailable(name: string): RejectedError {
    const exactName = this.#exactNames.get(name);
    const hint = exactName ? ""
      : "; if its name contains capital letters, list the name in the option services of createFetch()";
    const message = `the service ${exactName ?? name} has no available instance${hint}`;
    return new RejectedError("unavailable", message);
  }

  #open(name: string): Service {
    const exactName = this.#exactNames.get(name) ?? name;
    const { near, resolverOptions, requireServiceName = false } = this.#options;
    const service = {
      name: `${name}.service.holdfast`,
      requireServiceName,
      httpAgent: new http.Agent(AGENT_OPTIONS),
      // Node does not verify the certificate of a resumed session.
      httpsAgent: new https.Agent(
        { ...AGENT_OPTIONS, secureContext: this.#secureContext, maxCachedSessions: 0 }),
      resolver: this.#openResolver(exactName, { near, ...resolverOptions?.(exactName) }),
    };
    this.#services.set(name, service);
    service.resolver.catch(() => this.#services.delete(name));
    return service;
  }
}

function serviceOf(location: string | URL): string | undefined {
  try {
    const { protocol, hostname } = new URL(location);
    return /^https?:$/.test(protocol) ? /^(.+)\.service\.holdfast\.?$/.exec(hostname)?.[1] : undefined;
  } catch {
    return undefined; // The global fetch() reports the invalid URL.
  }
}

function isRepeatable({ method, headers, body }: Outgoing): boolean {
  const isIdempotent = IDEMPOTENT_METHODS.includes(method) || headers.has("idempotency-key");
  return isIdempotent && !isStream(body);
}

function isStream(body: Outgoing["body"]): boolean {
  return body !== null && !Buffer.isBuffer(body);
}

async function toOutgoing(request: Request): Promise<Outgoing> {
  if (request.integrity) throw new Error("calls by name do not support the option integrity");
  const { url, method, headers } = request;
  return { request, url: new URL(url), method, headers: new Headers(headers), body: await bodyOf(request) };
}

/** Reads the body into memory so that it can be sent again, unless the caller has passed a stream. */
async function bodyOf(request: Request): Promise<Outgoing["body"]> {
  if (!request.body) return null;
  let copy: Request;
  try {
    // A Request does not expose the source of its body, but the standard rejects a stream in this mode.
    copy = new Request(request, { method: "POST", mode: "no-cors" });
  } catch {
    return request.body as ReadableStream<Uint8Array>;
  }
  return Buffer.from(await copy.arrayBuffer());
}

async function followRedirects(router: Router, first: Outgoing,
  passOn: (url: URL, init: RequestInit) => Promise<Response>): Promise<Response> {
  const { redirect, signal } = first.request;
  for (let outgoing = first, redirects = 0; ; redirects++) {
    const { url, method, headers, body } = outgoing;
    const service = serviceOf(url);
    const response = service === undefined
      ? await passOn(url, { method, headers, body, signal }) : await router.send(service, outgoing);
    const location = response.headers.get("location");
    const isRedirect = REDIRECT_STATUSES.includes(response.status);
    if (!isRedirect || redirect === "manual" || (redirect === "follow" && location === null)) {
      return redirects === 0 ? response : withProperties(response, { redirected: true });
    }
    response.body?.cancel().catch(ignore);
    if (redirect === "error" || location === null) throw new Error("unexpected redirect");
    if (redirects === MAX_REDIRECTS) throw new Error("redirect count exceeded");
    outgoing = redirected(outgoing, response.status, location);
  }
}

function redirected(previous: Outgoing, status: number, location: string): Outgoing {
  // Header values are decoded as Latin-1, but servers send a location in UTF-8.
  const url = new URL(Buffer.from(location, "latin1").toString(), previous.url);
  if (!/^https?:$/.test(url.protocol) || url.username || url.password) {
    throw new Error("the location of a redirect must be an HTTP or HTTPS URL without credentials");
  }
  if (status !== 303 && isStream(previous.body)) {
    throw new Error("cannot follow the redirect, because the request's body is a stream");
  }
  const { method } = previous;
  const becomesGet = status === 303 ? !["GET", "HEAD"].includes(method)
    : status < 303 && method === "POST";
  const headers = new Headers(previous.headers);
  if (becomesGet) for (const name of BODY_HEADERS) headers.delete(name);
  if (url.origin !== previous.url.origin) for (const name of CREDENTIAL_HEADERS) headers.delete(name);
  return { ...previous, url, headers, ...becomesGet && { method: "GET", body: null } };
}
