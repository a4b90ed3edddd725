// The types of the exports of dagre.js that the dashboard uses. `layout` adds the sizes and positions.
export class Graph {
  setGraph(options: Record<string, number>): this;
  setNode(key: string, size: { width: number; height: number }): this;
  setEdge(from: string, to: string, label: object): this;
  graph(): { width: number; height: number };
  node(key: string): { x: number; y: number; width: number; height: number };
  edge(from: string, to: string): { points: { x: number; y: number }[] };
}
export function layout(graph: Graph): void;
