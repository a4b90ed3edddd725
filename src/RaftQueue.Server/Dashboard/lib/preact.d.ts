// The types of the exports of preact.js that the dashboard uses.
export function html(strings: TemplateStringsArray, ...values: unknown[]): object;
export function render(node: object, parent: Element): void;
export function useEffect(effect: () => void | (() => void), inputs?: readonly unknown[]): void;
export function useMemo<T>(create: () => T, inputs: readonly unknown[]): T;
export function useReducer<State, Action = void>(
  reduce: (state: State, action: Action) => State,
  initial: State,
): [State, (action: Action) => void];
export function useRef<T = any>(initial?: T): { current: T };
export function useState<T>(initial: T | (() => T)): [T, (next: T | ((before: T) => T)) => void];
