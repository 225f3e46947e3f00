package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// chartFile is the README's chart, from the root of the repository.
const chartFile = "docs/stores.svg"

// chartedStores are the columns of the table that compares the stores.
var chartedStores = []string{"weed", "MinIO", "Garage", "SeaweedFS"}

func rateRow(size string) string { return "PUTs / GETs of " + size + " per second, on one disk" }

// chart draws the rates of the stores as SVG, with a panel for each size and method. It returns "" if they were not measured.
// The picture has its own background, so that it can be read on a dark page.
func (r rows) chart() string {
	const panelWidth, panelHeight, nameWidth, barWidth, lineHeight = 270, 104, 84, 125, 18
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12" fill="#24292f">`+"\n",
		len(objectLoads)*panelWidth, 2*panelHeight+10)
	b.WriteString(`<rect width="100%" height="100%" rx="6" fill="#fff"/>` + "\n")
	for column, load := range objectLoads {
		cells := r[rateRow(load.name)]
		if len(cells) != len(chartedStores) {
			return ""
		}
		for row, method := range []string{"PUTs", "GETs"} {
			texts, rates := make([]string, len(cells)), make([]float64, len(cells))
			for i, cell := range cells {
				texts[i] = strings.Split(cell, " / ")[row]
				rates[i], _ = strconv.ParseFloat(strings.ReplaceAll(texts[i], ",", ""), 64) // rounded has written it
			}
			x, y := column*panelWidth+10, row*panelHeight+20
			fmt.Fprintf(&b, `<text x="%d" y="%d" font-weight="bold">%s of %s per second</text>`+"\n", x, y, method, load.name)
			for i, name := range chartedStores {
				line, width, color := y+(i+1)*lineHeight, int(barWidth*rates[i]/slices.Max(rates)), "#afb8c1"
				if i == 0 {
					color = "#2da44e"
				}
				fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text><rect x="%d" y="%d" width="%d" height="13" fill="%s"/><text x="%d" y="%d">%s</text>`+"\n",
					x, line, name, x+nameWidth, line-11, width, color, x+nameWidth+width+4, line, texts[i])
			}
		}
	}
	return b.String() + "</svg>\n"
}
