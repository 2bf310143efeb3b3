package wireguard

const (
	LinkMTU          = 0
	PeerDownInterval = 0
)
