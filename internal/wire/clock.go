package wire

// Paths of the masters that concern the trusted time. All times in their bodies are Unix milliseconds.
const (
	PathClock        = "/internal/clock"        // POST ClockReport, to any master: TrustedTime
	PathClockConfirm = "/cluster/clock/confirm" // POST ?date=, to the leader: ClockConfirmed
)

// MaxClockNames bounds the lists of a ClockReport and of a ClockStatus.
const MaxClockNames = 8

// TrustedTime is a reading of the time by which a store lets data expire. The zero value says that the sender has none, as in release 0.6.0.
type TrustedTime struct {
	Time  int64 `json:"time"`
	Since int64 `json:"since"` // when a leader has begun this time, or an administrator has confirmed it
	// Confirmations counts the jumps that administrators have confirmed.
	Confirmations uint32 `json:"confirmations,omitempty"`
	// Lags says that the time comes from a file, and that no clock has agreed with it since. So it lacks the time in which the store was off.
	Lags bool `json:"lags,omitempty"`
}

// A ClockReport is what a server tells the leader about its times.
type ClockReport struct {
	Server  string      `json:"server"`
	Machine int64       `json:"machine"`
	Trusted TrustedTime `json:"trusted,omitzero"`
	// Expires says that the server has something that expires. A server looks for that only while its clock is in doubt.
	Expires bool `json:"expires,omitempty"`
	// Ahead are some volumes that were vacuumed at a time which is still in the future.
	Ahead []uint32 `json:"ahead,omitempty"`
	// Unsaved says that a master has failed to save the trusted time.
	Unsaved bool `json:"unsaved,omitempty"`
}

// ClockStatus is what the leader makes of the reports. It has times only while a clock is in doubt.
type ClockStatus struct {
	Trusted int64 `json:"trusted,omitempty"`
	// Doubted names some servers whose clocks are far from the trusted time. Machine is the clock of the first one.
	Doubted []string `json:"doubted,omitempty"`
	Machine int64    `json:"machine,omitempty"`
	// Witness is a server whose clock agrees with the trusted time. Without one, the jump may be true.
	Witness string   `json:"witness,omitempty"`
	Expires bool     `json:"expires,omitempty"`
	Ahead   []uint32 `json:"ahead,omitempty"`
	// Unsaved is a master that has failed to save the trusted time.
	Unsaved string `json:"unsaved,omitempty"`
}

// ClockConfirmed is the result of a confirmation.
type ClockConfirmed struct {
	Time    int64 `json:"time"`
	Changed bool  `json:"changed"` // false if the leader's clock was not in doubt
}
