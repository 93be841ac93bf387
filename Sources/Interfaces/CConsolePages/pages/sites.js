// Sites on the overview: their nodes, their lag and their problems.
import {code, counted, h, note, number, row} from "./ui.js";

/**
 * @typedef {{name: string, voters: number[], learners: number[], silent: number[], lag_ms?: number, round_trip_ms?: number,
 *   has_leader: boolean, can_take_over?: boolean, lacks?: string[]}} Site
 */
/** @typedef {{role: string, site?: string, duty?: string}} Member */

/** The same as in the alert MetadataSiteLag. */
const lagMillisecondsMax = 10000;

/** @param {number} milliseconds */
export const seconds = milliseconds => `${number(milliseconds / 1000)} s`;

/** @param {Member} node */
export const roleOf = node => (node.role === "learner" && node.duty) || node.role;

/** @param {Site} site */
const isSilent = ({voters, learners, silent}) => voters.length + learners.length > 0 && [...voters, ...learners].every(id => silent.includes(id));

/**
 * The site's note covers such a node.
 * @param {Member} node @param {Site[]} sites
 */
export const isInSilentSite = (node, sites = []) => sites.length > 1 && sites.some(site => site.name === node.site && isSilent(site));

/** @param {Site[]} sites */
export function* siteProblems(sites = []) {
  if (sites.length < 2) return;
  for (const site of sites) {
    if (isSilent(site)) {
      yield note("bad", `Site ${site.name} is not responding`, h("p", "Check its nodes and the link to it."), h("small", "See docs/reference/sites.md"));
    } else if (site.lag_ms && site.lag_ms > lagMillisecondsMax) {
      yield note("warning", `Site ${site.name} is ${seconds(site.lag_ms)} behind`, h("p", "Promoting it now would lose the writes of that time."), code("rustfs-admin site status"));
    } else if (site.can_take_over === false) {
      yield note("warning", `Site ${site.name} cannot take over`, h("p", (site.lacks ?? []).join(" ")), h("small", "See docs/reference/takeover.md"));
    }
  }
}

/** @param {{sites: Site[], nodes: Member[]}} status @param {(node: Member) => Element} draw */
export const siteGroups = ({sites, nodes}, draw) => h("div.stack", sites.map(site => {
  const figures = [
    site.voters.length ? counted(site.voters.length, "voter") : "no voters", !site.has_leader && site.can_take_over && "can take over",
    site.lag_ms !== undefined && `lag ${seconds(site.lag_ms)}`, site.round_trip_ms && `round trip ${number(site.round_trip_ms)} ms`,
  ];
  return h(
    "section.site.stack", {"aria-label": `Site ${site.name}`},
    row(h("strong.grow", `Site ${site.name}`), isSilent(site) && h("span.bad", "silent"), h("span.quiet", figures.filter(Boolean).join(" · "))),
    h("div.nodes", nodes.filter(node => node.site === site.name).map(draw)));
}));
