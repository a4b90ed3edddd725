const countRows = async (_file: string) => 500;
const importRow = async (_file: string, _row: number) => {};
