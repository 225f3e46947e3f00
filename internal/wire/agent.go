package wire

// UserAgent is what this project's own programs say they are.
const UserAgent = "weed"
