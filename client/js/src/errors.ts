/** The base class of the SDK's errors. No subclass extends another, so each names one outcome. */
export class HoldfastError extends Error {
  override readonly name: string = "HoldfastError";
}

/** The call had no effect. */
export class RejectedError extends HoldfastError {
  override readonly name = "RejectedError";

  constructor(
    /** A code from docs/reference/errors.md, such as `lock_held`. It is `unavailable` after a timeout. */
    readonly code: string,
    message: string,
    /** A more specific cause than the code, if the member reported one. */
    readonly reason?: string,
  ) {
    super(message);
  }
}

/** The write may have taken effect, or may still take effect later. */
export class UnknownOutcomeError extends HoldfastError {
  override readonly name = "UnknownOutcomeError";
}

/** The lock is not held, and another process may have acquired it. */
export class LockLostError extends HoldfastError {
  override readonly name = "LockLostError";
}

/** The client was closed, and the call had no effect. */
export class ClientClosedError extends HoldfastError {
  override readonly name = "ClientClosedError";
}

/** @internal */
export function invalid(message: string): RejectedError {
  return new RejectedError("invalid_argument", message);
}

/** @internal The codes for a token that does not hold its lock. */
export const NOT_HELD = ["not_holder", "lock_not_found", "lease_not_found"];

const releaseErrors = new WeakSet();

/** @internal The error for the use of a released lock. It is a LockLostError, but not a loss. */
export function released(name: string): LockLostError {
  const error = new LockLostError(`lock ${name} has been released`);
  releaseErrors.add(error);
  return error;
}

/** @internal */
export function isLoss(error: unknown): boolean {
  return error instanceof LockLostError && !releaseErrors.has(error);
}

/** @internal */
export function hasCode(error: unknown, ...codes: string[]): boolean {
  return error instanceof RejectedError && codes.includes(error.code);
}

/** @internal True for a temporary or ambiguous failure of a call. */
export function isOutage(error: unknown): boolean {
  return hasCode(error, "unavailable") || error instanceof UnknownOutcomeError;
}

/** @internal */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message.trim() : String(error);
}
