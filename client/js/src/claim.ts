// Ref: docs/internals/client-protocol.md, "Renewing a claim" and "Accepting a grant".
import { now } from "./time.js";
import type { Belief, Verdict } from "./wire.js";

export interface ClaimId {
  readonly lock: string;
  readonly lease: bigint;
  readonly attempt: bigint;
}

/**
 * The client's belief about one claim, from its first request until its release. It does no I/O.
 *
 *     requesting <--> queued --> granted --> held          Every state can change to lost.
 *         ^  |                    ^  |
 *         |  +--------------------+  |
 *         +--------------------------+  a renewal does not confirm the grant
 *
 * The application receives the token in the state `held`.
 */
export class Claim {
  state: "requesting" | "queued" | "granted" | "held" | "lost" = "requesting";
  token = 0n;
  /** When the client learned of the current grant. */
  grantedAt = Infinity;
  /** Whether the cluster has granted the claim at any time. */
  wasGranted: "no" | "possibly" | "yes" = "no";
  /** The token for which the cluster has recorded a deferred run. */
  runToken: bigint | undefined;
  isDowngraded = false;
  /** The number of downgrades that are in progress or have an unknown outcome. */
  undecidedDowngrades = 0;

  readonly #interrupt: () => void;

  /** `interrupt` runs when a verdict has made the current request or wait unnecessary. */
  constructor(readonly id: ClaimId, readonly sequence: number, interrupt: () => void) {
    this.#interrupt = interrupt;
  }

  /** True while a downgrade may have replaced the token. */
  get isDowngrading(): boolean {
    return !this.isDowngraded && this.undecidedDowngrades > 0;
  }

  get belief(): Belief {
    const { attempt } = this.id;
    if (this.state !== "held") return { attempt };
    return { attempt, token: this.token, downgrading: this.isDowngrading || undefined };
  }

  /** Records that a grant may have happened without the client's knowledge. */
  doubt(): void {
    if (this.wasGranted === "no") this.wasGranted = "possibly";
  }

  granted(token: bigint): void {
    this.wasGranted = "yes";
    if (this.state === "held" || this.state === "lost") return;
    if (this.state !== "granted") this.grantedAt = now();
    this.state = "granted";
    this.token = token;
  }

  lost(): void {
    this.doubt();
    this.state = "lost";
  }

  /** Applies a verdict other than `lost`, which Lease handles. */
  judged({ status, token }: Verdict): void {
    if (status === "held") {
      this.granted(BigInt(token));
      this.#interrupt();
    } else if (this.state === "granted" || (this.state === "queued" && status === "absent")) {
      // Either the renewal has crossed the request, or a restore has undone it. A repetition shows which.
      this.state = "requesting";
      this.runToken = undefined;
      this.#interrupt();
    }
  }
}
