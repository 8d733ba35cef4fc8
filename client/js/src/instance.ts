// The description of a service instance that a program registers.
import { invalid } from "./errors.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { wholeMs } from "./wire.js";

export type Health = "passing" | "warning" | "critical";

export interface RegisterOptions extends CallOptions {
  /** Identifies the instance within its service. */
  id: string;
  /** The host name or IP address that other machines connect to, without a port. */
  address: string;
  port: number;
  /** How long the instance outlives a process that has crashed or is cut off. The default is 10 s. */
  ttlMs?: number | undefined;
  /** The relative share of traffic. The default is 1. */
  weight?: number | undefined;
  tags?: readonly string[] | undefined;
  metadata?: Readonly<Record<string, string>> | undefined;
  /** Additional named ports. */
  ports?: Readonly<Record<string, number>> | undefined;
  zone?: string | undefined;
  version?: string | undefined;
  /** The initial health. The default is "passing". */
  health?: Health | undefined;
  /** Adds a TTL check: the instance becomes critical if setHealth() is not called for this long. */
  checkIntervalMs?: number | undefined;
  /**
   * Lets several processes, such as the workers of node:cluster, register the same ID, address and port.
   * The instance stays listed until its last worker leaves.
   */
  shared?: boolean | undefined;
  /** If the cluster is unavailable, register() succeeds, and the registration continues in the background. */
  outlastOutages?: boolean | undefined;
}

/** The properties that a running instance can change. */
export type InstanceChanges = Pick<RegisterOptions, "weight" | "tags" | "metadata" | "zone" | "version">;

/** @internal */
export const checkHealth = check.oneOf("passing", "warning", "critical");
const checkPort = check.integer(1, 65535);

/** @internal */
export const changeChecks: check.Checks<InstanceChanges> = {
  weight: check.integer(0, 2 ** 32 - 1),
  tags: check.arrayOf(check.text),
  metadata: check.recordOf(check.text),
  zone: check.text,
  version: check.text,
};

/** @internal */
export const registerChecks = {
  id: check.nonEmptyText,
  address: (name: string, value: unknown): void => {
    check.nonEmptyText(name, value);
    // server.address() returns such an address if listen() was called without a host.
    if (["0.0.0.0", "::", "[::]"].includes(value as string)) {
      throw invalid(`${name} is a wildcard address: pass the address that other machines connect to`);
    }
  },
  port: checkPort,
  ttlMs: check.durationFrom(100),
  ...changeChecks,
  ports: check.recordOf(checkPort),
  health: checkHealth,
  checkIntervalMs: check.durationFrom(1),
  shared: check.flag,
  outlastOutages: check.flag,
};

/** @internal Omits the properties that are undefined. */
export function describeChanges({ weight, tags, metadata, zone, version }: InstanceChanges): object {
  const fields = {
    weight, zone, version,
    tags: tags && [...tags],
    metadata: metadata && Object.entries(metadata).map(([key, value]) => ({ key, value })),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** @internal */
export function describeInstance(options: RegisterOptions): object {
  const { id, address, port, checkIntervalMs } = options;
  return {
    id, address, port, ...describeChanges(options),
    ports: Object.entries(options.ports ?? {}).map(([name, number]) => ({ name, port: number })),
    check: checkIntervalMs === undefined ? undefined : { kind: "ttl", intervalMs: wholeMs(checkIntervalMs) },
  };
}
