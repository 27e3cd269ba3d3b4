// Runs in the page: an EIP-1193 provider that announces itself by EIP-6963. tab.js carries its requests to the wallet.

(() => {
  const listeners = new Map();
  const pending = new Map();
  let nextId = 0;

  const provider = {
    isMetaMask: true,
    request({ method, params }) {
      const id = nextId++;
      return new Promise((resolve, reject) => {
        pending.set(id, { resolve, reject });
        window.sendToWallet(JSON.stringify({ id, method, params, origin: location.origin }));
      });
    },
    on(event, listener) {
      listeners.set(event, [...(listeners.get(event) ?? []), listener]);
      return provider;
    },
    removeListener(event, listener) {
      const others = (listeners.get(event) ?? []).filter((other) => other !== listener);
      listeners.set(event, others);
      return provider;
    },
  };

  window.receiveFromWallet = ({ id, event, result, error }) => {
    if (event) {
      for (const listener of listeners.get(event) ?? []) listener(result);
      return;
    }
    const { resolve, reject } = pending.get(id);
    pending.delete(id);
    if (error) reject(Object.assign(new Error(error.message), error));
    else resolve(result);
  };

  const icon = "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg'/%3E";
  const info = { uuid: "6f0c1d52-3b7e-4a19-9c44-0d5e8a7b2f31", name: "MetaMask", rdns: "io.metamask", icon };
  const announce = () => window.dispatchEvent(new CustomEvent("eip6963:announceProvider", { detail: Object.freeze({ info, provider }) }));
  window.addEventListener("eip6963:requestProvider", announce);
  announce();
})();
