// The browser's storage. The page also works if the browser blocks it, or if it is full.

function storageOf(name) {
  return {
    /** Return the text under `key`, or null. */
    get(key) {
      try {
        return window[name].getItem(key);
      } catch {
        return null;
      }
    },
    /** Store a text, or delete the key if it is null. */
    set(key, text) {
      try {
        if (text === null) window[name].removeItem(key);
        else window[name].setItem(key, text);
      } catch {
        // The value is lost at the next reload.
      }
    },
  };
}

/** Survives a reload of this tab. */
export const tabStorage = storageOf("sessionStorage");

/** Is shared by all tabs, and survives a restart of the browser. */
export const browserStorage = storageOf("localStorage");
