// After the order, only the other supplier responds, so a repeated race would have another winner.
let responding = "south";

const askSupplier = (name: string, _item: string) => new Promise<string>((resolve) => name === responding && resolve(name));

async function orderFrom(name: string, _item: string) {
  responding = "north";
  console.log("Ordered from", name); // => Ordered from south
}
