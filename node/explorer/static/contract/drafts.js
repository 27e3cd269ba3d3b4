// Stores the state of forms in the tab's session storage, so that it survives a reload or a change of shard.

/** Run `use` on the storage and return its result. Return null if the browser blocks the storage, or if it is full. */
function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return null;
  }
}

/** Restore a field's content from the draft `key`, and store each change there. Return the field. */
export function withDraft(field, key) {
  const draft = withStorage((storage) => storage.getItem(key));
  if (draft !== null && (!field.options || [...field.options].some((option) => option.value === draft))) field.value = draft;
  field.addEventListener("input", () => withStorage((storage) => storage.setItem(key, field.value)));
  return field;
}

/** Restore whether a `details` element is open, and store each change. Return the element. */
export function withFolding(details, key) {
  details.open = withStorage((storage) => storage.getItem(key)) === "open";
  details.addEventListener("toggle", () => withStorage((storage) => (details.open ? storage.setItem(key, "open") : storage.removeItem(key))));
  return details;
}
