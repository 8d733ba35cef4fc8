const ring = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18";
const padlock = "M6 11h12a1 1 0 0 1 1 1v8a1 1 0 0 1-1 1H6a1 1 0 0 1-1-1v-8a1 1 0 0 1 1-1M12 15v2";

/** Strokes on a 24 by 24 grid. The five tones have different outlines. */
const paths = {
  overview: "M3 12h4l3-8 4 16 3-8h4",
  services: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  locks: `${padlock}M8 11V7a4 4 0 0 1 8 0v4`,
  unlock: `${padlock}M8 11V7a4 4 0 0 1 7.7-1.5`,
  keys: "M8 11a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M11.2 12.3L20 3.5M16.5 7l3 3",
  usage: "M4 4v16M8 7h12M8 12h8M8 17h4",
  ok: `${ring}M8 12.5l3 3 5-6`,
  warn: "M12 3.5L2.5 20h19zM12 10v4M12 17v.1",
  bad: "M8.3 3h7.4L21 8.3v7.4L15.7 21H8.3L3 15.7V8.3zM9 9l6 6M15 9l-6 6",
  info: `${ring}M12 11v5M12 8v.1`,
  neutral: `${ring}M8 12h8`,
  search: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14M16 16l5 5",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  close: "M6 6l12 12M18 6L6 18",
  plus: "M12 5v14M5 12h14",
  edit: "M4 20l1-5L16 4l4 4L9 19zM14 6l4 4",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  folder: "M3 5h6l2 3h10v11H3z",
  file: "M6 3h8l5 5v13H6zM14 3v5h5",
  chevron: "M9 6l6 6-6 6",
  arrow: "M4 12h16M14 6l6 6-6 6",
  clock: `${ring}M12 7v5l3 2`,
  user: "M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M4 21c1-4 4-6 8-6s7 2 8 6",
  leader: "M5 19L3 7l5.5 4L12 4l3.5 7L21 7l-2 12z",
  wrench: "M20.5 7a5.5 5.5 0 0 1-7.5 6.5L6.5 20.5l-3-3L10.5 11A5.5 5.5 0 0 1 17 3.5L14 7l3 3z",
  history: "M3.5 9A9 9 0 1 1 3.5 15M3 4v5h5M12 8v4l3 2",
  pause: "M9 5v14M15 5v14",
  play: "M7 4l13 8-13 8z",
  eye: "M2 12c5-9 15-9 20 0-5 9-15 9-20 0M12 9.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5",
  refresh: "M20.5 9A9 9 0 1 0 20.5 15M21 4v5h-5",
  sun:
    "M12 8a4 4 0 1 0 0 8 4 4 0 0 0 0-8M12 2v2M12 20v2M2 12h2M20 12h2" +
    "M5 5l1.5 1.5M19 19l-1.5-1.5M5 19l1.5-1.5M19 5l-1.5 1.5",
  moon: "M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5",
  logout: "M10 4H4v16h6M10 12h11M17 8l4 4-4 4",
  terminal: "M5 7l5 5-5 5M13 18h6",
  external: "M14 4h6v6M20 4l-9 9M18 14v6H4V6h6",
};

export type IconName = keyof typeof paths;
export type Tone = "ok" | "warn" | "bad" | "info" | "neutral";

/** An icon without a label is decorative. */
export function Icon({ name, label }: { name: IconName; label?: string }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" role="img" aria-label={label} aria-hidden={label === undefined}>
      <path d={paths[name]} />
    </svg>
  );
}
