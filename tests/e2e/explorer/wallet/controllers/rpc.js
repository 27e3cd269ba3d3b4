// The wallet's HTTP requests. None leaves loopback, and JSON-RPC errors are recorded.

const LOOPBACK = ["127.0.0.1", "localhost"];
const realFetch = globalThis.fetch;

/** The chain of a fresh wallet. Its URL is never fetched: `emptyChain` responds in its place. */
export const FIRST_CHAIN = {
  chainId: "0x1",
  chainName: "Ethereum",
  nativeCurrency: { symbol: "ETH" },
  rpcUrls: ["https://first-chain.invalid"],
};
const EMPTY_CHAIN_RESULTS = {
  eth_blockNumber: "0x1",
  eth_getBalance: "0x0",
  eth_getBlockByNumber: { number: "0x1", baseFeePerGas: "0x1", gasLimit: "0x1c9c380", transactions: [] },
};

/** The `url`, `method`, `code` and `message` of each request to a node that failed. */
export const errors = [];

// The controllers call MetaMask's services with the global function. Those know no local chain, so 404 is a realistic response.
globalThis.fetch = async (resource, options) => {
  const { hostname } = new URL(resource.url ?? resource);
  return LOOPBACK.includes(hostname) ? realFetch(resource, { ...options, redirect: "error" }) : Response.json({}, { status: 404 });
};

function emptyChain({ id, method }) {
  return Response.json({ jsonrpc: "2.0", id, result: EMPTY_CHAIN_RESULTS[method] ?? null });
}

/** Send a JSON-RPC request like `fetch`, and record its error. */
export async function fetchRpc(resource, options) {
  const url = String(resource);
  const request = JSON.parse(options.body);
  if (url.startsWith(FIRST_CHAIN.rpcUrls[0])) return emptyChain(request);
  const record = ({ code = null, message }) => errors.push({ url, method: request.method, code, message });
  try {
    const response = await fetch(url, options);
    const { error } = await response.clone().json();
    if (error || !response.ok) record(error ?? { message: `HTTP status ${response.status}` });
    return response;
  } catch (error) {
    record(error);
    throw error;
  }
}

/** Create an error with a code of EIP-1193 or JSON-RPC. */
export const rpcError = (code, message) => Object.assign(new Error(message), { code });

/** Run `action`, and return its `result` or its `error` in the form of a JSON-RPC response. */
export async function outcomeOf(action) {
  try {
    return { result: (await action()) ?? null };
  } catch (error) {
    return { error: { code: error.code ?? -32603, message: error.message, data: error.data } };
  }
}
