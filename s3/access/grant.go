package access

// NewIdentity returns an identity with actions in the words of ReadIdentities. Its account is its name.
func NewIdentity(name string, actions []string) (*Identity, error) {
	who := &Identity{Name: name, Account: name}
	for _, action := range actions {
		g, err := parseGrant(action)
		if err != nil {
			return nil, err
		}
		who.grants = append(who.grants, g)
	}
	return who, nil
}
