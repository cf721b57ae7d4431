package state

// tables are all objects at one index.
type tables struct {
	clusters       *table[*Cluster]
	nodes          *table[*Node]
	services       *table[*Service]
	revisions      *table[*Revision]
	tasks          *table[*Task]
	networks       *table[*Network]
	secrets        *table[*Secret]
	configs        *table[*Config]
	volumes        *table[*Volume]
	requests       *table[*Request]
	attachments    *table[*Attachment]
	stacks         *table[*Stack]
	stackRevisions *table[*StackRevision]
	audits         *table[*Audit]
	trials         *table[*Trial]

	persistentVolumes *table[*PersistentVolume]
	volumeClaims      *table[*VolumeClaim]
	volumeClasses     *table[*VolumeClass]
	volumeSnapshots   *table[*VolumeSnapshot]
	nodeStorage       *table[*NodeStorage]
	volumeOperations  *table[*VolumeOperation]
	disks             *table[*Disk]

	autoscalers      *table[*Autoscaler]
	scalingDecisions *table[*ScalingDecision]

	jobs    *table[*Job]
	jobRuns *table[*JobRun]

	releases        *table[*Release]
	releaseContents *table[*ReleaseContent]

	credentials *table[*Credential]
	quotas      *table[*Quota]

	registryLogins *table[*RegistryLogin]
	followedTags   *table[*FollowedTag]

	gitSources   *table[*GitSource]
	providers    *table[*Provider]
	usedIDTokens *table[*UsedIDToken]
	builtImages  *table[*BuiltImage]
	loadedImages *table[*LoadedImage]

	certificates *table[*Certificate]
	issuers      *table[*Issuer]

	backupRepositories *table[*BackupRepository]
	knownBackups       *table[*KnownBackup]
	failures           *table[*Failure]
	keptInputs         *table[*KeptInputs]
	verdicts           *table[*Verdict]
	reservations       *table[*Reservation]
	failureCounts      *table[*FailureCount]
	destinations       *table[*Destination]
	problems           *table[*Problem]
	endedProblems      *table[*EndedProblem]

	clones     *table[*Clone]
	rehearsals *table[*Rehearsal]

	released     releasedVIPs
	hostNetworks *hostNetworks
}

// kinds is the registry of stored kinds. Decoding, snapshots, backups, feature levels
// and the low-disk policy all derive from it, and an unregistered kind cannot be
// written. Append only: its order is that of snapshots, whose hashes managers compare.
//
//nolint:gochecknoglobals // immutable
var kinds = []*kindInfo{
	register(clusterKind(), func(t *tables) **table[*Cluster] { return &t.clusters }),
	register(nodeKind(), func(t *tables) **table[*Node] { return &t.nodes }),
	register(serviceKind(), func(t *tables) **table[*Service] { return &t.services }),
	register(revisionKind(), func(t *tables) **table[*Revision] { return &t.revisions }),
	register(taskKind(), func(t *tables) **table[*Task] { return &t.tasks }),
	register(networkKind(), func(t *tables) **table[*Network] { return &t.networks }),
	register(secretKind(), func(t *tables) **table[*Secret] { return &t.secrets }),
	register(configKind(), func(t *tables) **table[*Config] { return &t.configs }),
	register(volumeKind(), func(t *tables) **table[*Volume] { return &t.volumes }),
	register(requestKind(), func(t *tables) **table[*Request] { return &t.requests }),
	register(attachmentKind(), func(t *tables) **table[*Attachment] { return &t.attachments }),
	register(stackKind(), func(t *tables) **table[*Stack] { return &t.stacks }),
	register(stackRevisionKind(), func(t *tables) **table[*StackRevision] { return &t.stackRevisions }),
	register(auditKind(), func(t *tables) **table[*Audit] { return &t.audits }),
	register(trialKind(), func(t *tables) **table[*Trial] { return &t.trials }),
	register(persistentVolumeKind(), func(t *tables) **table[*PersistentVolume] { return &t.persistentVolumes }),
	register(volumeClaimKind(), func(t *tables) **table[*VolumeClaim] { return &t.volumeClaims }),
	register(volumeClassKind(), func(t *tables) **table[*VolumeClass] { return &t.volumeClasses }),
	register(volumeSnapshotKind(), func(t *tables) **table[*VolumeSnapshot] { return &t.volumeSnapshots }),
	register(nodeStorageKind(), func(t *tables) **table[*NodeStorage] { return &t.nodeStorage }),
	register(volumeOperationKind(), func(t *tables) **table[*VolumeOperation] { return &t.volumeOperations }),
	register(autoscalerKind(), func(t *tables) **table[*Autoscaler] { return &t.autoscalers }),
	register(scalingDecisionKind(), func(t *tables) **table[*ScalingDecision] { return &t.scalingDecisions }),
	register(jobKind(), func(t *tables) **table[*Job] { return &t.jobs }),
	register(jobRunKind(), func(t *tables) **table[*JobRun] { return &t.jobRuns }),
	register(releaseKind(), func(t *tables) **table[*Release] { return &t.releases }),
	register(releaseContentKind(), func(t *tables) **table[*ReleaseContent] { return &t.releaseContents }),
	register(credentialKind(), func(t *tables) **table[*Credential] { return &t.credentials }),
	register(certificateKind(), func(t *tables) **table[*Certificate] { return &t.certificates }),
	register(issuerKind(), func(t *tables) **table[*Issuer] { return &t.issuers }),
	register(backupRepositoryKind(), func(t *tables) **table[*BackupRepository] { return &t.backupRepositories }),
	register(failureKind(), func(t *tables) **table[*Failure] { return &t.failures }),
	register(failureCountKind(), func(t *tables) **table[*FailureCount] { return &t.failureCounts }),
	register(destinationKind(), func(t *tables) **table[*Destination] { return &t.destinations }),
	register(problemKind(), func(t *tables) **table[*Problem] { return &t.problems }),
	register(knownBackupKind(), func(t *tables) **table[*KnownBackup] { return &t.knownBackups }),
	register(diskKind(), func(t *tables) **table[*Disk] { return &t.disks }),
	register(quotaKind(), func(t *tables) **table[*Quota] { return &t.quotas }),
	register(providerKind(), func(t *tables) **table[*Provider] { return &t.providers }),
	register(usedIDTokenKind(), func(t *tables) **table[*UsedIDToken] { return &t.usedIDTokens }),
	register(gitSourceKind(), func(t *tables) **table[*GitSource] { return &t.gitSources }),
	register(verdictKind(), func(t *tables) **table[*Verdict] { return &t.verdicts }),
	register(reservationKind(), func(t *tables) **table[*Reservation] { return &t.reservations }),
	register(endedProblemKind(), func(t *tables) **table[*EndedProblem] { return &t.endedProblems }),
	register(registryLoginKind(), func(t *tables) **table[*RegistryLogin] { return &t.registryLogins }),
	register(followedTagKind(), func(t *tables) **table[*FollowedTag] { return &t.followedTags }),
	register(keptInputsKind(), func(t *tables) **table[*KeptInputs] { return &t.keptInputs }),
	register(builtImageKind(), func(t *tables) **table[*BuiltImage] { return &t.builtImages }),
	register(loadedImageKind(), func(t *tables) **table[*LoadedImage] { return &t.loadedImages }),
	register(cloneKind(), func(t *tables) **table[*Clone] { return &t.clones }),
	register(rehearsalKind(), func(t *tables) **table[*Rehearsal] { return &t.rehearsals }),
}
