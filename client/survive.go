package client

import (
	"context"
	"fmt"

	"weed/internal/wire"
)

// SetSurvive has the masters record how many disks may fail at the same moment. A cluster of several machines counts machines. The masters
// then move the data by themselves. With dry nothing is changed. A refusal is a *StatusError that says what the store lacks.
func (c *Client) SetSurvive(ctx context.Context, losses int, dry bool) (plan wire.SurvivePlan, err error) {
	if err := c.tellMaster(ctx, fmt.Sprintf("%s?losses=%d&dry=%t", wire.PathSurviveSet, losses, dry), &plan); err != nil {
		return wire.SurvivePlan{}, fmt.Errorf("change the losses to survive: %w", err)
	}
	return plan, nil
}
