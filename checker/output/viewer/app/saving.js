// The diagram as a picture of its own: an SVG with every style written out, or a PNG of it.

import { svg } from "./dom.js";

const STYLES = ["fill", "fill-opacity", "stroke", "stroke-width", "stroke-dasharray", "stroke-linejoin", "stroke-linecap", "opacity", "font-size", "font-weight", "font-family", "display", "transform"];

// `remark`, if there is one, stands below the diagram.
export function picture(element, names, remark) {
  const margin = 20 + 8 * Math.max(9, ...names.map(({ text }) => text.length));
  const copy = element.cloneNode(true);
  const originals = element.querySelectorAll("*");
  copy.querySelectorAll("*").forEach((node, i) => {
    const style = getComputedStyle(originals[i]);
    if (style.display === "none" || node.classList.contains("hit")) node.setAttribute("display", "none");
    for (const name of STYLES) if (style.getPropertyValue(name) && (name !== "transform" || node.classList.contains("token") && style.transform !== "none")) node.setAttribute(name, style.getPropertyValue(name));
    for (const name of ["class", "role", "tabindex", "aria-label", "style"]) node.removeAttribute(name);
  });
  // Not every converter knows paint-order, so the outline of a label becomes an element behind it.
  for (const label of copy.querySelectorAll("text:not([stroke='none'])")) {
    label.before(label.cloneNode(true));
    label.setAttribute("stroke", "none");
  }
  const [width, height] = [Number(element.getAttribute("width")), Number(element.getAttribute("height")) + (remark ? 24 : 0)];
  const ground = getComputedStyle(element).backgroundColor;
  const ink = getComputedStyle(element).color;
  const labels = names.concat(remark ? { text: remark, y: height - 14 } : []).map(({ text, y }) => svg("text", { x: 14, y: y + 4.5, "font-size": 13, "font-weight": 600, fill: ink, "font-family": "sans-serif" }, text));
  return svg("svg", { xmlns: "http://www.w3.org/2000/svg", viewBox: `0 0 ${width + margin} ${height}`, width: width + margin, height },
    svg("rect", { width: width + margin, height, fill: ground }), labels, svg("g", { transform: `translate(${margin} 0)` }, [...copy.childNodes]));
}

export function saveSvg(element, name) {
  download(new Blob([new XMLSerializer().serializeToString(element)], { type: "image/svg+xml" }), `${name}.svg`);
}

export function savePng(element, name) {
  const [width, height] = ["width", "height"].map((attribute) => Number(element.getAttribute(attribute)));
  const scale = Math.min(2, 16000 / width);
  const address = URL.createObjectURL(new Blob([new XMLSerializer().serializeToString(element)], { type: "image/svg+xml" }));
  const image = new Image();
  image.onload = () => {
    const canvas = document.createElement("canvas");
    canvas.width = Math.round(width * scale);
    canvas.height = Math.round(height * scale);
    canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
    URL.revokeObjectURL(address);
    canvas.toBlob((blob) => blob && download(blob, `${name}.png`), "image/png");
  };
  image.src = address;
}

export function download(blob, name) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}
