import { resolve } from "node:path";

export const packageRoot = resolve(import.meta.dirname, "../..");
export const repository = resolve(packageRoot, "../..");
