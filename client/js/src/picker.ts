// Ref: docs/internals/client-protocol.md, "Picking an instance".
import { now } from "./time.js";

const FIRST_EXCLUSION_MS = 5000;
const MAX_EXCLUSION_MS = 80_000;
/** A failure within this time after an exclusion doubles the next exclusion. */
const PROBATION_MS = 60_000;

interface Target {
  readonly id: string;
  readonly address: string;
  readonly port: number;
}

interface Candidate<T> {
  readonly instance: T;
  exclusion: { readonly lengthMs: number; readonly until: number } | undefined;
}

/** Picks random instances in proportion to their weights, and avoids the instances that have failed. */
export class Picker<T extends Target & { readonly weight: number }> {
  #candidates = new Map<string, Candidate<T>>();

  update(instances: readonly T[]): void {
    this.#candidates = new Map(instances.map((instance) =>
      [instance.id, { instance, exclusion: this.#find(instance)?.exclusion }]));
  }

  pick(): T | undefined {
    const time = now();
    const all = [...this.#candidates.values()];
    const positive = all.filter(({ instance }) => instance.weight > 0);
    const eligible = positive.length > 0 ? positive : all;
    const included = eligible.filter(({ exclusion }) => !exclusion || exclusion.until <= time);
    const choices = included.length > 0 ? included : eligible;
    let rest = Math.random() * choices.reduce((sum, { instance }) => sum + instance.weight, 0);
    const weighted = choices.find(({ instance }) => (rest -= instance.weight) < 0);
    return (weighted ?? choices[Math.floor(Math.random() * choices.length)])?.instance;
  }

  failed(target: Target): void {
    const time = now();
    const candidate = this.#find(target);
    const last = candidate?.exclusion;
    if (!candidate || (last && time < last.until)) return;
    const isRepeated = last && time < last.until + PROBATION_MS;
    const lengthMs = isRepeated ? Math.min(2 * last.lengthMs, MAX_EXCLUSION_MS) : FIRST_EXCLUSION_MS;
    candidate.exclusion = { lengthMs, until: time + lengthMs };
  }

  #find({ id, address, port }: Target): Candidate<T> | undefined {
    const known = this.#candidates.get(id);
    return known?.instance.address === address && known.instance.port === port ? known : undefined;
  }
}
