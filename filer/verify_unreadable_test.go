package filer

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weed/client"
	filerclient "weed/client/filer"
	"weed/internal/wire"
)

func TestVerifyTakesManyUnreadableBlobs(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/damaged", random(2<<20+1))
	c, err := filerclient.New(filerclient.Config{Address: strings.TrimPrefix(x.url, "http://")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var fids strings.Builder
	for key := 1; key < wire.MaxUnreadable; key++ {
		fmt.Fprintf(&fids, "9999,%08x00000001 ", key)
	}
	most := fids.String() + x.entry("/damaged").Chunks[1].FID
	_, err = c.Verify(t.Context(), filerclient.VerifyOptions{Unreadable: most + " 9998,0100000001"}, nil)
	if refused, ok := errors.AsType[*client.StatusError](err); !ok || refused.Status != 400 {
		t.Errorf("one id too many: %v", err)
	}
	if r, err := c.Verify(t.Context(), filerclient.VerifyOptions{Unreadable: most}, nil); err != nil || r.Dangling != 1 {
		t.Errorf("%+v, %v", r, err)
	}
}
