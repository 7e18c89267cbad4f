/** Who sets the variable means another environment, so ignoring it would join the two. */
export function refuseNamespace(): void {
  if (typeof process === "undefined" || !process.env?.GRAPEVINE_NAMESPACE) return;
  const cause = "GRAPEVINE_NAMESPACE is set, but only overlays keep environments apart";
  const step = `the changelog's upgrade step "Environments"`;
  const caution = "setting GRAPEVINE_OVERLAY in its place is not enough";
  throw new TypeError(`${cause}; follow ${step}; ${caution}`);
}
