// Package heal repairs damaged records with the bytes of other copies. Scrubs, compactions and failed requests ask for that.
package heal
