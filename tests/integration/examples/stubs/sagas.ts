class AddressError extends Error {}

const shopHistory: string[] = [];

function record(entry: string) {
  shopHistory.push(entry);
  console.log(shopHistory.join(", "));
}

const shop = {
  reserve: async (_order: unknown, _key: string) => record("reserved"),
  restock: async (_key: string) => record("restocked"),
  charge: async (_order: unknown, _key: string) => record("charged"),
  refund: async (_key: string) => record("refunded"),
  async ship(_order: unknown, _key: string, _signal: AbortSignal) {
    const isRetry = shopHistory.includes("carrier unavailable");
    record(isRetry ? "address unknown" : "carrier unavailable");
    throw isRetry ? new AddressError() : new Error("The carrier is unavailable.");
  },
};
