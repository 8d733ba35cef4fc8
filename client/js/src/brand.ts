// A process can load several copies of the SDK. For example, Next.js bundles one for each layer of an
// application, and the layers share a client through globalThis.

/**
 * Makes `instanceof` accept the instances of this class from every copy. Each exported class calls this
 * function. A minifier renames classes, so `name` identifies the class. Do not change a released name.
 */
export function brand(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`holdfast.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // An application's subclass inherits this method, and must not match its siblings.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      if (typeof value !== "object" || value === null) return false;
      return mark in (Object(Object.getPrototypeOf(value)) as object);
    },
  });
}
