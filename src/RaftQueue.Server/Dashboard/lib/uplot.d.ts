// The type of the global that uplot.js defines.
interface Window {
  uPlot: { paths: { bars(options: object): unknown } } & (new (
    options: object,
    data: number[][],
    parent: Element,
  ) => {
    setData(data: number[][]): void;
    setSize(size: { width: number; height: number }): void;
    destroy(): void;
  });
}
