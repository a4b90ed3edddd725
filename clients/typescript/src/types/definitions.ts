// These keys exist only for the compiler.
declare const definition: unique symbol;
declare const result: unique symbol;

/**
 * An entry of `Jobs` that declares a job type's result as well as its payload. Like a plain entry, `Payload` is the type of the
 * payload, or the type of its schema.
 */
export interface JobType<Payload, Result> {
  readonly [definition]: { payload: Payload; result: Result };
}

/** The part of [Standard Schema](https://standardschema.dev) that the client uses. Zod, Valibot and ArkType implement it. */
export interface Schema<Input = any, Output = Input> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Validation<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type IsAny<T> = 0 extends 1 & T ? true : false;
type Declared<Entry> = IsAny<Entry> extends true ? any : [Entry] extends [JobType<infer Payload, any>] ? Payload : Entry;
type HasSchema<Entry> = IsAny<Declared<Entry>> extends true ? false : [Declared<Entry>] extends [Schema] ? true : false;
type TypesOf<Entry> = Declared<Entry> extends Schema<infer Input, infer Output> ? { input: Input; output: Output } : never;

/** The payload that a producer gives for an entry of `Jobs`. */
export type InputOf<Entry> = HasSchema<Entry> extends true ? TypesOf<Entry>["input"] : Declared<Entry>;

/** The payload that a handler receives for an entry of `Jobs`, after the defaults and transformations of its schema. */
export type PayloadOf<Entry> = HasSchema<Entry> extends true ? TypesOf<Entry>["output"] : Declared<Entry>;

/** The value that a handler returns for an entry of `Jobs`. */
export type ReturnOf<Entry> = IsAny<Entry> extends true ? unknown : Entry extends JobType<any, infer Result> ? Result : unknown;

/** The result that a producer receives for an entry of `Jobs`, after a round trip through JSON. */
export type ResultOf<Entry> = Received<ReturnOf<Entry>>;

type Received<Result> = unknown extends Result ? unknown : Result extends void ? undefined : Stored<Result>;

/** The type of a value after a round trip through JSON, in which a `Date` becomes a string and `undefined` becomes `null`. */
export type Stored<T> = unknown extends T ? T : T extends void ? null : StoredMember<T>;

type StoredMember<T> = unknown extends T
  ? T
  : T extends { toJSON(): infer Json }
    ? Json
    : T extends object
      ? { [Key in keyof T]: StoredMember<T[Key]> }
      : T;

/** A job's id, from which `waitForResult` infers the type of the result. It is an ordinary string at run time. */
export type JobId<Result = unknown> = string & { readonly [result]?: Result };

/** The job types whose entries are the types of schemas. */
export type TypesWithSchemas<Jobs> = { [Type in keyof Jobs]: HasSchema<Jobs[Type]> extends true ? Type : never }[keyof Jobs];

/** The schema of each job type. It is required if the entry of `Jobs` is the type of a schema. */
export type Schemas<Jobs> = { readonly [Type in keyof Jobs]?: Schema<any, PayloadOf<Jobs[Type]>> } & {
  readonly [Type in TypesWithSchemas<Jobs>]: Schema;
};
