// Converts the application's values to and from JSON without losing data. docs/reference/values.md lists the rules.

const BUILT_INS = /^(Map|Set|WeakMap|WeakSet|Error|DOMException|RegExp|Promise|String)$/;
const USES_PRIVATE_FIELD = /\bthis\.#[\w$]+(?![\w$(])/;
const LONE_SURROGATE = /\p{Surrogate}/u;
const MAX_PLAIN_DEPTH = 64;
// An integer below 9e15 is exact. It must not match, because every lease has a fence of 16 digits.
const MAY_HAVE_LONG_INTEGER = /[:,[\s-](?:9|\d\d)\d{15}/;

/** Copies a value as JSON would. Throws a `TypeError` with the member's path, which begins with `name`, if data would be lost. */
export function copyValue(value: unknown, name: string): unknown {
  return new Copier(false).copy(value, name, false);
}

/** Like `copyValue`, for a value that is serialized immediately. Plain data is returned as it is, which is much cheaper. */
export function checkValue(value: unknown, name: string): unknown {
  return isPlainData(value, MAX_PLAIN_DEPTH) ? value : copyValue(value, name);
}

/** Returns false if in doubt. The depth limit ends the search in a circular reference. */
function isPlainData(value: any, depth: number): boolean {
  if (typeof value === "string") return isWellFormed(value);
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value === "boolean" || value === null || value === undefined) return true;
  if (typeof value !== "object" || depth === 0) return false;
  if (value.toJSON !== undefined) return isValidDate(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!isPlainData(value[i], depth - 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) if (!isWellFormed(name) || !isPlainData(value[name], depth - 1)) return false;
  return true;
}

/** A date that overrides its conversion could produce any value. */
function isValidDate(value: object): boolean {
  const { toJSON, toISOString } = Date.prototype;
  return value instanceof Date && value.toJSON === toJSON && value.toISOString === toISOString && Number.isFinite(+value);
}

function isWellFormed(text: string & { isWellFormed?(): boolean }): boolean {
  return text.isWellFormed ? text.isWellFormed() : !LONE_SURROGATE.test(text);
}

/** Like `copyValue`, but also accepts what handlers return incidentally: methods, a `Response`, and errors. */
export function copyResult(value: unknown): unknown {
  return new Copier(true).copy(value, "result", typeof value !== "function");
}

/** Like `JSON.parse`, but an integer whose digits a number would change becomes a `bigint`. */
export function parseJson(text: string): any {
  if (!MAY_HAVE_LONG_INTEGER.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value, { source = "" }: { source?: string } = {}) =>
    /^-?\d{16,}$/.test(source) && String(value) !== source ? BigInt(source) : value,
  );
}

class Copier {
  readonly #isResult: boolean;
  readonly #ancestors: object[] = [];
  readonly #path: (string | number)[] = [];

  constructor(isResult: boolean) {
    this.#isResult = isResult;
  }

  copy(value: any, key: string | number, omitsFunctions: boolean): unknown {
    if (typeof value !== "string" && typeof value !== "number" && typeof value?.toJSON === "function") {
      const json = value.toJSON(String(key));
      // The invalid dates of Luxon, Day.js and Moment behave like an invalid Date.
      if (json === null && Number.isNaN(value.valueOf?.())) this.#reject(key, "an invalid date");
      value = json;
    }
    switch (typeof value) {
      case "string":
        return LONE_SURROGATE.test(value) ? this.#reject(key, "a string with a lone surrogate", "Call toWellFormed().") : value;
      case "number":
        return Number.isFinite(value) ? value || 0 : this.#reject(key, String(value));
      case "object":
        return value && this.#copyObject(value, key, omitsFunctions);
      case "function":
        return omitsFunctions ? undefined : this.#reject(key, "a function");
      case "bigint":
        return this.#reject(key, "a BigInt", "Convert it to a string.");
      case "symbol":
        return this.#reject(key, "a symbol");
      default:
        return value;
    }
  }

  #copyObject(value: object, key: string | number, omitsFunctions: boolean): object {
    if (this.#ancestors.includes(value)) this.#reject(key, "a circular reference");
    if ("rawJSON" in value && (JSON as { isRawJSON?(value: object): boolean }).isRawJSON?.(value)) return value;
    const isArray = Array.isArray(value);
    const isInstance = !isArray && !isPlain(value);
    const fields = isInstance ? this.#fieldsOf(value, key) : value;
    this.#ancestors.push(value);
    this.#path.push(key);
    // The functions inside an instance, such as the parsers in a database driver's result, are its behavior and not its data.
    const copy = isArray ? this.#copyItems(value, omitsFunctions) : this.#copyFields(fields, omitsFunctions || isInstance);
    this.#ancestors.pop();
    this.#path.pop();
    return copy;
  }

  #copyItems(items: unknown[], omitsFunctions: boolean): unknown[] {
    const copy = [];
    for (let i = 0; i < items.length; i++) copy.push(this.copy(items[i], i, omitsFunctions) ?? null);
    return copy;
  }

  #copyFields(fields: Record<string, any>, omitsFunctions: boolean): object {
    let copy: Record<string, unknown> = {};
    for (const name of Object.keys(fields)) {
      if (LONE_SURROGATE.test(name)) this.#reject(JSON.stringify(name), "a key with a lone surrogate");
      const member = this.copy(fields[name], name, omitsFunctions || name === "toJSON");
      if (member === undefined) continue;
      // Assigning to __proto__ would set the prototype.
      if (name === "__proto__") copy = { ...copy, [name]: member };
      else copy[name] = member;
    }
    return copy;
  }

  #fieldsOf(instance: object, key: string | number): object {
    // Unlike instanceof, the tag also identifies the objects of another realm.
    const tag = Object.prototype.toString.call(instance).slice(8, -1);
    if (this.#isResult && tag === "Response") return {};
    if (this.#isResult && (tag === "Error" || tag === "DOMException")) {
      const { name, message, cause, errors } = instance as AggregateError;
      return { ...instance, name, message, cause, errors };
    }
    const { hidesData, hasMembers } = traitsOf(Object.getPrototypeOf(instance));
    if (hidesData || BUILT_INS.test(tag) || ArrayBuffer.isView(instance) || (hasMembers && Object.keys(instance).length === 0)) {
      const what = `an instance of ${instance.constructor?.name || tag} with internal, private or inherited data`;
      this.#reject(key, what, "Convert it to plain data, or give it a toJSON method.");
    }
    return instance;
  }

  #reject(key: string | number, what: string, advice = ""): never {
    throw new TypeError(`${[...this.#path, key].join(".")} is ${what}, which JSON cannot represent. ${advice}`.trimEnd());
  }
}

/** Also identifies the plain objects of another realm. */
function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || !prototype || !Object.getPrototypeOf(prototype);
}

interface Traits {
  /** The instances have private fields, or inherit values through `Object.create`. */
  hidesData: boolean;
  /** The class has methods or getters, so an instance without fields presumably keeps its state elsewhere. */
  hasMembers: boolean;
}

const traitsByPrototype = new WeakMap<object, Traits>();

function traitsOf(prototype: object): Traits {
  let traits = traitsByPrototype.get(prototype);
  if (traits) return traits;
  traits = { hidesData: false, hasMembers: false };
  for (let each = prototype; Object.getPrototypeOf(each); each = Object.getPrototypeOf(each)) {
    // Private fields are visible only in the source text of their class.
    traits.hidesData ||= Object.hasOwn(each, "constructor")
      ? USES_PRIVATE_FIELD.test(String(each.constructor))
      : Object.values(Object.getOwnPropertyDescriptors(each)).some(({ value }) => value != null && typeof value !== "function");
    traits.hasMembers ||= Reflect.ownKeys(each).some((name) => name !== "constructor");
  }
  traitsByPrototype.set(prototype, traits);
  return traits;
}
