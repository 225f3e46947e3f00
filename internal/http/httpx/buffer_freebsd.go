package httpx

// FreeBSD has no such flag, and overcommits memory by default.
const mapNoReserve = 0
