package ca

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// Tokens derives the cluster's join tokens, to be shown to a user.
func Tokens(v *state.View) (swarm.JoinTokens, error) {
	cluster := v.Cluster()
	if cluster == nil {
		return swarm.JoinTokens{}, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
	}
	root, err := presentRoot(cluster)
	if err != nil {
		return swarm.JoinTokens{}, err
	}
	worker, err := root.Token(pki.RoleWorker, cluster.Tokens.Worker.Generation)
	if err != nil {
		return swarm.JoinTokens{}, err
	}
	manager, err := root.Token(pki.RoleManager, cluster.Tokens.Manager.Generation)
	if err != nil {
		return swarm.JoinTokens{}, err
	}
	return swarm.JoinTokens{Worker: worker.Text(), Manager: manager.Text()}, nil
}

// RotateTokens returns a copy of cluster whose join tokens for roles are of the
// next generation: the ones shown before let nobody in any more.
func RotateTokens(cluster *state.Cluster, roles ...pki.Role) (*state.Cluster, error) {
	root, err := presentRoot(cluster)
	if err != nil {
		return nil, err
	}
	next := *cluster
	for _, role := range roles {
		var stored *state.Token
		switch role {
		case pki.RoleWorker:
			stored = &next.Tokens.Worker
		case pki.RoleManager:
			stored = &next.Tokens.Manager
		default:
			return nil, fmt.Errorf("role %q has no join token: %w", role, errdefs.ErrInvalidArgument)
		}
		token, err := root.Token(role, stored.Generation+1)
		if err != nil {
			return nil, err
		}
		*stored = state.Token{Generation: stored.Generation + 1, Hash: token.Hash()}
	}
	return &next, nil
}

// RotateTokens rotates the join tokens of roles.
func (c *CA) RotateTokens(ctx context.Context, roles ...pki.Role) error {
	err := c.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		cluster := v.Cluster()
		if cluster == nil {
			return nil, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
		}
		next, err := RotateTokens(cluster, roles...)
		if err != nil {
			return nil, err
		}
		return []state.Change{state.Put(next)}, nil
	})
	if err != nil {
		return fmt.Errorf("rotate join tokens: %w", err)
	}
	return nil
}

// Tokens that expire may do so between these.
const (
	minTokenLife = time.Minute
	maxTokenLife = 365 * 24 * time.Hour
)

// LateToken is a join token for a role that expires after life.
func LateToken(cluster *state.Cluster, role pki.Role, life time.Duration, now time.Time) (pki.Token, error) {
	generation, ok := generationOf(cluster, role)
	if !ok {
		return pki.Token{}, fmt.Errorf("role: %q, allowed values are worker and manager: %w", role, errdefs.ErrInvalidArgument)
	}
	if life < minTokenLife || life > maxTokenLife {
		return pki.Token{}, fmt.Errorf("expires: %s, expected %s to %s: %w", life, minTokenLife, maxTokenLife, errdefs.ErrInvalidArgument)
	}
	root, err := presentRoot(cluster)
	if err != nil {
		return pki.Token{}, err
	}
	return root.LateToken(role, generation, now.Add(life))
}

func generationOf(cluster *state.Cluster, role pki.Role) (generation uint64, ok bool) {
	switch role {
	case pki.RoleWorker:
		return cluster.Tokens.Worker.Generation, true
	case pki.RoleManager:
		return cluster.Tokens.Manager.Generation, true
	default:
		return 0, false
	}
}

// hashesOf are what the secret of a token must match to give each role.
func hashesOf(cluster *state.Cluster, token pki.Token) (worker, manager []byte, err error) {
	if token.Expires == 0 {
		return cluster.Tokens.Worker.Hash, cluster.Tokens.Manager.Hash, nil
	}
	root, err := presentRoot(cluster)
	if err != nil {
		return nil, nil, err
	}
	expires := time.Unix(token.Expires, 0)
	w, err := root.LateToken(pki.RoleWorker, cluster.Tokens.Worker.Generation, expires)
	if err != nil {
		return nil, nil, err
	}
	m, err := root.LateToken(pki.RoleManager, cluster.Tokens.Manager.Generation, expires)
	return w.Hash(), m.Hash(), err
}

// roleOf is the role that a token gives. Both tokens are compared whatever the
// first comparison says, each in constant time.
func roleOf(cluster *state.Cluster, text string, now time.Time) (pki.Role, error) {
	if text == "" {
		return "", pki.ErrTokenRefused
	}
	token, err := pki.ParseToken(text)
	if err != nil {
		return "", err
	}
	root, err := pki.ParseCert(cluster.RootCert)
	if err != nil {
		return "", fmt.Errorf("root of cluster %s: %w", cluster.ID, err)
	}
	ofWorker, ofManager, err := hashesOf(cluster, token)
	if err != nil {
		return "", err
	}
	worker, manager := token.Matches(ofWorker), token.Matches(ofManager)
	switch {
	case token.Digest != pki.Digest(root) || !worker && !manager:
		return "", pki.ErrTokenRefused
	case token.Expires != 0 && now.Unix() >= token.Expires:
		return "", pki.ErrTokenExpired
	case manager:
		return pki.RoleManager, nil
	}
	return pki.RoleWorker, nil
}
