package cli

import (
	"math"
	"slices"
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string // what the error contains; "" for none
	}{
		{CheckPort("port", 1), ""},
		{CheckPort("port", 65535), ""},
		{CheckPort("master.port", 0), "-master.port: 0 is not a port"},
		{CheckPort("port", 65536), "-port: 65536 is not a port"},
		{CheckPort("port", -1), "-port: -1 is not a port"},

		{CheckHost("ip", "127.0.0.1", false), ""},
		{CheckHost("ip", "::1", false), ""},
		{CheckHost("ip", "store-1.example.org", false), ""},
		{CheckHost("ip.bind", "0.0.0.0", true), ""},
		{CheckHost("ip", "0.0.0.0", false), "-ip: 0.0.0.0 is an address to listen on"},
		{CheckHost("ip", "::", false), "-ip: :: is an address to listen on"},
		{CheckHost("ip", "", false), "-ip: \"\" is neither"},
		{CheckHost("ip", "localhost:80", false), "-ip: \"localhost:80\" is neither"},
		{CheckHost("ip", "http://x", false), "is neither"},
		{CheckHost("ip", "a b", false), "is neither"},

		{CheckHostPort("mserver", "localhost:9333"), ""},
		{CheckHostPort("mserver", "[::1]:9333"), ""},
		{CheckHostPort("mserver", "localhost"), "-mserver: \"localhost\" is not a host:port"},
		{CheckHostPort("mserver", "localhost:http"), "is not a host:port"},
		{CheckHostPort("mserver", "localhost:0"), "is not a host:port"},
		{CheckHostPort("mserver", ":9333"), "-mserver: \"\" is neither"},
		{CheckHostPort("mserver", "http://localhost:9333/"), "is not a host:port: give localhost:9333"},
		{CheckHostPort("mserver", "localhost"), "is not a host:port: the port is missing"},
		{CheckHostPort("mserver", "a:1 b:2"), "is not a host:port: put commas between"},
		{CheckHostPort("mserver", "::1"), "is not a host:port: give [::1]:port"},
		{CheckHostPort("mserver", "[::1]"), "is not a host:port: give [::1]:port"},
		{CheckHostPort("mserver", "::1:9333"), "is not a host:port: give [::1]:9333"},

		{CheckLabel("rack", "r-1.a"), ""},
		{CheckLabel("rack", ""), "-rack: \"\" is not a name"},
		{CheckLabel("dataCenter", "a,b"), "-dataCenter: \"a,b\" is not a name"},
		{CheckLabel("rack", strings.Repeat("x", 129)), "is not a name"},

		{second(Seconds("idleTimeout", 30)), ""},
		{second(Seconds("idleTimeout", 0)), "-idleTimeout: 0 is not a number of seconds"},
		{second(Seconds("idleTimeout", 86401)), "-idleTimeout: 86401"},
		{second(Megabytes("fileSizeLimitMB", 256, 2047)), ""},
		{second(Megabytes("fileSizeLimitMB", 2048, 2047)), "-fileSizeLimitMB: 2048 is not a size in MB from 1 to 2047"},
		{second(Megabytes("fileSizeLimitMB", -1, 2047)), "-fileSizeLimitMB: -1"},
		{second(Percent("minFreeSpacePercent", 0)), ""},
		{second(Percent("minFreeSpacePercent", 99.9)), ""},
		{second(Percent("minFreeSpacePercent", 100)), "-minFreeSpacePercent: 100 is not a percentage"},
		{second(Percent("minFreeSpacePercent", -1)), "-minFreeSpacePercent: -1"},
		{second(Percent("minFreeSpacePercent", math.NaN())), "NaN"},
	} {
		if err := c.err; (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("error %v; want %q", err, c.want)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestPlainHost(t *testing.T) {
	for host, want := range map[string]string{
		"[::1]": "::1", "::1": "::1", "0:0:0:0:0:0:0:1": "::1", "[FE80::A]": "fe80::a", "127.0.0.1": "127.0.0.1",
		"store-1": "store-1", "[store]": "[store]", "[::1": "[::1", "": "",
	} {
		if got := PlainHost(host); got != want {
			t.Errorf("plainHost(%q) = %q, want %q", host, got, want)
		}
	}
}

func TestSplitList(t *testing.T) {
	for text, want := range map[string][]string{
		"": nil, ",": nil, "a": {"a"}, "a,b": {"a", "b"}, " a , b,": {"a", "b"}, "a b,c": {"a b", "c"},
	} {
		if got := SplitList(text); !slices.Equal(got, want) {
			t.Errorf("splitList(%q) = %q, want %q", text, got, want)
		}
	}
}
