package progress

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/core/volumerpc"
	"shoal/internal/text/plain"
)

// resizeTimeout allows for a call that is under way, and for those that grow a disk and its file system.
const resizeTimeout = 3 * volumerpc.DriverTimeout

// AwaitResize waits until the CSI disks of a claim or a volume have their size.
func AwaitResize(ctx context.Context, s *command.Shell, api *client.Client, ref string) error {
	return await(ctx, s, api, ref, resizeTimeout, withdrawByCommand)
}

// AwaitResizes is Await for the claims of a deploy whose services have converged. The timeout may be 0 for the default.
func AwaitResizes(ctx context.Context, s *command.Shell, api *client.Client, plan stackspec.Plan, timeout time.Duration) error {
	isAwaited := awaitedClaims(plan)
	if len(isAwaited) == 0 {
		return nil
	}
	claims, err := client.RetryOutage(ctx, PollPatience, api.ListClaims)
	if err != nil {
		return fmt.Errorf("the services are deployed, but the sizes of their volumes are unknown; see 'shoal volume ls': %w", err)
	}
	for _, claim := range claims {
		awaited, isInPlan := isAwaited[claim.Name]
		switch {
		case !isInPlan || !slices.ContainsFunc(claim.Volumes, isTooSmall):
		case !awaited:
			s.Warn([]string{fmt.Sprintf("WARNING: volume %s has not grown to its size yet; see 'shoal volume claim inspect %[1]s'", claim.Name)})
		default:
			if err := awaitClaim(ctx, s, api, claim, cmp.Or(timeout, resizeTimeout)); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitClaim requests a refused size again, because the refusal may be older than the user's remedy.
func awaitClaim(ctx context.Context, s *command.Shell, api *client.Client, claim volumespec.ClaimStatus, timeout time.Duration) error {
	fmt.Fprintf(s.Err, "waiting for volume %s to grow\n", claim.Name)
	isRefused := func(v volumespec.Volume) bool { return v.Disk != nil && v.Disk.ResizeError != "" }
	if slices.ContainsFunc(claim.Volumes, isRefused) {
		if err := api.ResizeVolume(ctx, claim.Name, claim.Size); err != nil {
			return err
		}
	}
	return await(ctx, s, api, claim.Name, timeout, withdrawByDeploy)
}

// awaitedClaims returns for each claim whether it decides the result. A size that an earlier deploy has
// requested fails a repetition of that deploy, but not one that changes something else, or a rollback.
func awaitedClaims(plan stackspec.Plan) map[string]bool {
	isAwaited := map[string]bool{}
	for _, a := range plan.Actions {
		if a.Kind == "claim" {
			isAwaited[a.Name] = a.Action != stackspec.Keep || !plan.Changed
		}
	}
	return isAwaited
}

func isTooSmall(v volumespec.Volume) bool {
	return v.Disk != nil && (v.Disk.Resizing || v.Disk.ResizeError != "")
}

func await(ctx context.Context, s *command.Shell, api *client.Client, ref string, timeout time.Duration, withdraw withdrawal) error {
	look := func(ctx context.Context) (Outcome, error) {
		volumes, err := volumesOf(ctx, api, ref)
		outcome, warnings := judgeResize(volumes, withdraw)
		if outcome.Done {
			s.Warn(warnings)
		}
		return outcome, err
	}
	unfinished := fmt.Errorf("the resize continues in the background; see 'shoal volume inspect %s'", ref)
	return Watch(ctx, timeout, format.Silent{}, look, Abandoned(ctx, unfinished))
}

func volumesOf(ctx context.Context, api *client.Client, ref string) ([]volumespec.Volume, error) {
	claim, err := api.InspectClaim(ctx, ref)
	if !errdefs.IsNotFound(err) {
		return claim.Volumes, err
	}
	volume, err := api.InspectVolume(ctx, ref)
	return []volumespec.Volume{volume}, err
}

func judgeResize(volumes []volumespec.Volume, withdraw withdrawal) (outcome Outcome, warnings []string) {
	outcome.Done = true
	for _, v := range volumes {
		if v.Disk == nil {
			continue
		}
		failure := "volume " + v.Ref + " has not grown: " + plain.Line(v.Disk.ResizeError, 0)
		switch {
		case v.Disk.Resizing && v.Disk.ResizeError != "":
			return Outcome{Err: fmt.Errorf("%s\n%s", failure, retryAdvice(v, withdraw))}, nil
		case v.Disk.Resizing:
			outcome.Done = false
		case v.Disk.ResizeError != "":
			warnings = append(warnings, failure)
		}
	}
	return outcome, warnings
}

// retryAdvice offers to withdraw the size only if the disk has not got it yet.
func retryAdvice(v volumespec.Volume, withdraw withdrawal) string {
	const retried = "The request is repeated at least once a minute until it succeeds"
	if v.Disk.Capacity == 0 || v.Disk.Capacity >= v.Location.Size {
		return retried
	}
	return retried + "; to withdraw it, " + withdraw(v)
}

// withdrawal says how a volume gets its former size again.
type withdrawal func(volumespec.Volume) string

func withdrawByCommand(v volumespec.Volume) string {
	return fmt.Sprintf("run 'shoal volume resize %s %d'", v.Ref, v.Disk.Capacity)
}

// withdrawByDeploy names no command, because the next deploy would request the size of its files again.
func withdrawByDeploy(v volumespec.Volume) string {
	return "deploy again with the former size, " + units.BytesSize(float64(v.Disk.Capacity))
}
