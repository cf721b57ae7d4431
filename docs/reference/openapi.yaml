# Generated from api/route by `make golden`. Do not edit.
components:
  parameters:
    RequestID:
      description: A unique ID. A retry with the same ID is applied at most once.
      in: header
      name: X-Shoal-Request
      schema:
        maxLength: 64
        type: string
  responses:
    Error:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/httperr.Response'
      description: |
        - 400: invalid request, or a feature that requires "shoal cluster finalize"
        - 401, 403: the caller is unknown or not authorized
        - 404: no such object
        - 409: conflict with the current state
        - 413: the body is too large
        - 429: rate limit exceeded
        - 500: internal error, or no leader
        - 501: not supported by this version
        - 503: the node is not a manager, is locked or is not ready
        - 504: the leader was lost, and the write may have been applied
  schemas:
    access.Claim:
      properties:
        Name:
          type: string
        Pattern:
          type: string
      type: object
    access.CreateRequest:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        CSR:
          format: byte
          nullable: true
          type: string
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Name:
          type: string
        Owner:
          type: string
        Role:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        TTL:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    access.CreateResponse:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        Ancestors:
          items:
            type: string
          nullable: true
          type: array
        Certificate:
          format: byte
          nullable: true
          type: string
        CreatedAt:
          format: date-time
          type: string
        CreatedBy:
          type: string
        ExpiresAt:
          format: date-time
          type: string
        GitSource:
          type: string
        Grants:
          items:
            type: string
          nullable: true
          type: array
        ID:
          type: string
        Login:
          $ref: '#/components/schemas/access.Login'
        Name:
          type: string
        Owner:
          type: string
        Parent:
          type: string
        Provider:
          type: string
        Role:
          type: string
        RootCert:
          format: byte
          nullable: true
          type: string
        Rules:
          items:
            format: int64
            type: integer
          nullable: true
          type: array
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        Suspended:
          type: boolean
        Token:
          type: string
        Type:
          type: string
      type: object
    access.Credential:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        Ancestors:
          items:
            type: string
          nullable: true
          type: array
        CreatedAt:
          format: date-time
          type: string
        CreatedBy:
          type: string
        ExpiresAt:
          format: date-time
          type: string
        GitSource:
          type: string
        Grants:
          items:
            type: string
          nullable: true
          type: array
        ID:
          type: string
        Login:
          $ref: '#/components/schemas/access.Login'
        Name:
          type: string
        Owner:
          type: string
        Parent:
          type: string
        Provider:
          type: string
        Role:
          type: string
        Rules:
          items:
            format: int64
            type: integer
          nullable: true
          type: array
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        Suspended:
          type: boolean
        Type:
          type: string
      type: object
    access.Identity:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        ExpiresAt:
          format: date-time
          type: string
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Login:
          $ref: '#/components/schemas/access.Login'
        Name:
          type: string
        Role:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
      type: object
    access.Login:
      properties:
        Provider:
          type: string
        Rule:
          format: int64
          type: integer
        Subject:
          type: string
        User:
          type: string
      type: object
    access.LoginOption:
      properties:
        Audience:
          type: string
        Name:
          type: string
        Type:
          type: string
      type: object
    access.LoginPrompt:
      properties:
        DeviceCode:
          type: string
        Interval:
          description: Nanoseconds.
          format: int64
          type: integer
        URL:
          type: string
        UserCode:
          type: string
      type: object
    access.LoginRequest:
      properties:
        Code:
          type: string
        DeviceCode:
          type: string
        IDToken:
          type: string
        Issuer:
          type: string
        Nonce:
          type: string
        Provider:
          type: string
        RedirectURL:
          type: string
        Verifier:
          type: string
      type: object
    access.LoginResponse:
      properties:
        Identity:
          $ref: '#/components/schemas/access.Identity'
        SlowDown:
          type: boolean
        Token:
          type: string
      type: object
    access.LoginStart:
      properties:
        Challenge:
          type: string
        Nonce:
          type: string
        Provider:
          type: string
        RedirectURL:
          type: string
        State:
          type: string
      type: object
    access.Provider:
      properties:
        CACert:
          type: string
        CAHash:
          type: string
        ClientID:
          type: string
        ClientSecret:
          type: string
        Issuer:
          type: string
        Match:
          type: string
        Name:
          type: string
        Rules:
          items:
            $ref: '#/components/schemas/access.Rule'
          nullable: true
          type: array
        Scopes:
          items:
            type: string
          nullable: true
          type: array
        Type:
          type: string
      type: object
    access.ProviderSpec:
      properties:
        CACert:
          type: string
        ClientID:
          type: string
        ClientSecret:
          type: string
        Issuer:
          type: string
        Match:
          type: string
        Name:
          type: string
        Scopes:
          items:
            type: string
          nullable: true
          type: array
        Type:
          type: string
      type: object
    access.ProviderUpdate:
      properties:
        CACert:
          type: string
        ClientSecret:
          type: string
        Match:
          type: string
        Scopes:
          items:
            type: string
          nullable: true
          type: array
      type: object
    access.Rights:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Role:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
      type: object
    access.Rule:
      properties:
        Also:
          items:
            $ref: '#/components/schemas/access.Scope'
          nullable: true
          type: array
        Claims:
          items:
            $ref: '#/components/schemas/access.Claim'
          nullable: true
          type: array
        Grants:
          items:
            type: string
          nullable: true
          type: array
        ID:
          format: int64
          type: integer
        Role:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
      type: object
    access.Scope:
      properties:
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Role:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
      type: object
    access.UpdateRequest:
      properties:
        Owner:
          type: string
      type: object
    api.AttachRequest:
      properties:
        Addr:
          type: string
        Aliases:
          items:
            type: string
          nullable: true
          type: array
        Name:
          type: string
        Network:
          type: string
        NodeID:
          type: string
      type: object
    api.Attachment:
      properties:
        Addrs:
          items:
            type: string
          nullable: true
          type: array
        CreatedAt:
          format: date-time
          type: string
        Gateway:
          type: string
        ID:
          type: string
        Internal:
          type: boolean
        Name:
          type: string
        Network:
          type: string
        NetworkID:
          type: string
        NodeID:
          type: string
        VNI:
          format: int64
          type: integer
      type: object
    api.Audit:
      properties:
        Action:
          type: string
        At:
          format: date-time
          type: string
        Call:
          type: string
        What:
          items:
            type: string
          nullable: true
          type: array
        Who:
          type: string
      type: object
    api.Balance:
      properties:
        Asked:
          type: boolean
        Held:
          type: string
        Moves:
          items:
            $ref: '#/components/schemas/api.BalanceMove'
          nullable: true
          type: array
        Name:
          type: string
        Rebalance:
          type: string
        ServiceID:
          type: string
      type: object
    api.BalanceMove:
      properties:
        From:
          type: string
        Task:
          type: string
        TaskID:
          type: string
        To:
          type: string
        Why:
          type: string
      type: object
    api.BuiltImage:
      properties:
        Current:
          items:
            type: string
          nullable: true
          type: array
        Earlier:
          items:
            type: string
          nullable: true
          type: array
        ID:
          type: string
      type: object
    api.Checkup:
      properties:
        At:
          format: date-time
          type: string
        ExitCode:
          format: int64
          type: integer
        Output:
          type: string
        Times:
          format: int64
          type: integer
      type: object
    api.ClientRequest:
      properties:
        CSR:
          format: byte
          nullable: true
          type: string
        Name:
          type: string
      type: object
    api.ClientResponse:
      properties:
        Certificate:
          format: byte
          nullable: true
          type: string
        Credential:
          type: string
        RootCert:
          format: byte
          nullable: true
          type: string
      type: object
    api.Dependency:
      properties:
        Condition:
          type: string
        Optional:
          type: boolean
        Restart:
          type: boolean
        Service:
          type: string
      type: object
    api.Diagnosis:
      properties:
        findings:
          items:
            $ref: '#/components/schemas/api.NodeFinding'
          nullable: true
          type: array
        nodes:
          items:
            $ref: '#/components/schemas/api.NodeHealth'
          nullable: true
          type: array
        pairs:
          items:
            $ref: '#/components/schemas/api.Pair'
          nullable: true
          type: array
      type: object
    api.Endpoint:
      properties:
        ExternalName:
          type: string
        Headless:
          type: boolean
        Hostname:
          type: string
        Name:
          type: string
        Namespace:
          type: string
        Ports:
          items:
            $ref: '#/components/schemas/api.EndpointPort'
          nullable: true
          type: array
        PublishNotReady:
          type: boolean
        SessionAffinity:
          type: boolean
      type: object
    api.EndpointPort:
      properties:
        Name:
          type: string
        Port:
          format: int64
          type: integer
        Protocol:
          type: string
        TargetPort:
          format: int64
          type: integer
      type: object
    api.Features:
      properties:
        At:
          format: date-time
          type: string
        Level:
          format: int64
          type: integer
        Next:
          format: int64
          type: integer
        Nodes:
          items:
            $ref: '#/components/schemas/api.NodeRelease'
          nullable: true
          type: array
      type: object
    api.Finding:
      properties:
        blockedPort:
          format: int64
          type: integer
        check:
          type: string
        detail:
          type: string
        level:
          type: string
        problems:
          format: int64
          type: integer
        remedy:
          type: string
      type: object
    api.ImageUpdate:
      properties:
        MinAge:
          description: Nanoseconds.
          format: int64
          type: integer
        Mode:
          type: string
        Schedule:
          type: string
        TimeZone:
          type: string
      type: object
    api.JoinToken:
      properties:
        Token:
          type: string
      type: object
    api.Maintenance:
      properties:
        Leaving:
          format: int64
          type: integer
        LosesQuorum:
          type: boolean
        Ready:
          type: boolean
        Restore:
          type: string
        Staying:
          items:
            $ref: '#/components/schemas/api.StayingTask'
          nullable: true
          type: array
        Volumes:
          items:
            $ref: '#/components/schemas/api.MovableVolume'
          nullable: true
          type: array
        Voters:
          format: int64
          type: integer
      type: object
    api.ManagerStatus:
      properties:
        Addr:
          type: string
        Leader:
          type: boolean
        Reachability:
          type: string
        Standby:
          type: boolean
      type: object
    api.MissingImage:
      properties:
        ID:
          type: string
        Revision:
          format: int64
          type: integer
        Service:
          type: string
      type: object
    api.MovableVolume:
      properties:
        Budget:
          type: string
        Failover:
          type: boolean
        ID:
          type: string
        Operation:
          type: string
        Ref:
          type: string
        RefreshError:
          type: string
        Refreshing:
          type: boolean
        StartsEmpty:
          type: boolean
      type: object
    api.NodeAddresses:
      properties:
        AdvertiseAddr:
          type: string
        DataPathAddr:
          type: string
        ListenAddr:
          type: string
        ManagerAddr:
          type: string
      type: object
    api.NodeAddressesResponse:
      properties:
        AdvertiseAddr:
          type: string
        ListenAddr:
          type: string
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    api.NodeDownAfter:
      properties:
        DownAfter:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    api.NodeFinding:
      properties:
        blockedPort:
          format: int64
          type: integer
        check:
          type: string
        detail:
          type: string
        level:
          type: string
        node:
          type: string
        problems:
          format: int64
          type: integer
        remedy:
          type: string
      type: object
    api.NodeHealth:
      properties:
        audited:
          type: boolean
        checks:
          format: int64
          type: integer
        compared:
          format: int64
          type: integer
        differences:
          items:
            type: string
          nullable: true
          type: array
        name:
          type: string
        nodeID:
          type: string
        offset:
          description: Nanoseconds.
          format: int64
          type: integer
        reached:
          type: boolean
      type: object
    api.NodeRelease:
      properties:
        Err:
          type: string
        Hostname:
          type: string
        ID:
          type: string
        Level:
          format: int64
          type: integer
        Version:
          type: string
      type: object
    api.NodeTaints:
      properties:
        Taints:
          items:
            $ref: '#/components/schemas/schedspec.Taint'
          nullable: true
          type: array
      type: object
    api.OneOff:
      properties:
        Ended:
          type: boolean
        ExitCode:
          format: int64
          type: integer
        Message:
          type: string
        Prepared:
          type: boolean
        ServiceID:
          type: string
        TaskID:
          type: string
        Warning:
          type: string
      type: object
    api.OneOffHeartbeat:
      properties:
        Start:
          type: string
      type: object
    api.Pair:
      properties:
        error:
          type: string
        from:
          type: string
        hasMesh:
          type: boolean
        meshMTU:
          format: int64
          type: integer
        meshRTT:
          description: Nanoseconds.
          format: int64
          type: integer
        mtu:
          format: int64
          type: integer
        rtt:
          description: Nanoseconds.
          format: int64
          type: integer
        to:
          type: string
      type: object
    api.Problem:
      properties:
        cause:
          type: string
        fix:
          type: string
        id:
          type: string
        kind:
          type: string
        object:
          $ref: '#/components/schemas/api.ProblemObject'
        severity:
          type: string
        stack:
          type: string
        startedAt:
          format: date-time
          type: string
        state:
          type: string
        summary:
          type: string
      type: object
    api.ProblemObject:
      properties:
        id:
          type: string
        name:
          type: string
        type:
          type: string
      type: object
    api.Revision:
      properties:
        CreatedAt:
          format: date-time
          type: string
        Current:
          type: boolean
        Number:
          format: int64
          type: integer
        Previous:
          type: boolean
        RollbackTo:
          format: int64
          type: integer
        Routes:
          items:
            $ref: '#/components/schemas/ingress.Route'
          nullable: true
          type: array
        Run:
          $ref: '#/components/schemas/runspec.Spec'
        Spec:
          $ref: '#/components/schemas/swarm.ServiceSpec'
        StackRevision:
          format: int64
          type: integer
        Tasks:
          format: int64
          type: integer
      type: object
    api.Revisions:
      properties:
        Name:
          type: string
        Revisions:
          items:
            $ref: '#/components/schemas/api.Revision'
          nullable: true
          type: array
        ServiceID:
          type: string
      type: object
    api.ServiceSpec:
      properties:
        Autoscale:
          $ref: '#/components/schemas/autoscale.Policy'
        DependsOn:
          items:
            $ref: '#/components/schemas/api.Dependency'
          nullable: true
          type: array
        EndpointSpec:
          $ref: '#/components/schemas/swarm.EndpointSpec'
        Endpoints:
          items:
            $ref: '#/components/schemas/api.Endpoint'
          nullable: true
          type: array
        ImageUpdate:
          $ref: '#/components/schemas/api.ImageUpdate'
        Job:
          $ref: '#/components/schemas/jobspec.Policy'
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Mode:
          $ref: '#/components/schemas/swarm.ServiceMode'
        Name:
          type: string
        NetworkPolicy:
          $ref: '#/components/schemas/netpolicy.Policy'
        Networks:
          items:
            $ref: '#/components/schemas/swarm.NetworkAttachmentConfig'
          nullable: true
          type: array
        Rebalance:
          type: string
        RegistryAuth:
          type: string
        RollbackConfig:
          $ref: '#/components/schemas/swarm.UpdateConfig'
        RouteOptions:
          items:
            $ref: '#/components/schemas/ingress.SharedOptions'
          nullable: true
          type: array
        Routes:
          items:
            $ref: '#/components/schemas/ingress.Route'
          nullable: true
          type: array
        Run:
          $ref: '#/components/schemas/runspec.Spec'
        Scheduling:
          $ref: '#/components/schemas/schedspec.Policy'
        Strategy:
          $ref: '#/components/schemas/rollout.Strategy'
        TaskTemplate:
          $ref: '#/components/schemas/swarm.TaskSpec'
        Traffic:
          type: string
        UpdateConfig:
          $ref: '#/components/schemas/swarm.UpdateConfig'
      type: object
    api.StayingTask:
      properties:
        Budget:
          type: string
        ID:
          type: string
        Running:
          type: boolean
        Service:
          type: string
        Volumes:
          items:
            type: string
          nullable: true
          type: array
      type: object
    api.Testimony:
      properties:
        Health:
          items:
            $ref: '#/components/schemas/api.Checkup'
          nullable: true
          type: array
        Missing:
          items:
            type: string
          nullable: true
          type: array
        OOM:
          type: boolean
        Output:
          items:
            type: string
          nullable: true
          type: array
        Task:
          type: string
      type: object
    api.UpdateResponse:
      properties:
        UpdateStatus:
          $ref: '#/components/schemas/swarm.UpdateStatus'
        Warning:
          type: string
      type: object
    api.ValueSet:
      properties:
        ID:
          type: string
        Kept:
          items:
            type: string
          nullable: true
          type: array
        New:
          type: boolean
        Rolled:
          items:
            type: string
          nullable: true
          type: array
        Version:
          format: int64
          type: integer
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    api.ValueSetRequest:
      properties:
        Data:
          format: byte
          nullable: true
          type: string
      type: object
    api.ValueVersion:
      properties:
        CreatedAt:
          format: date-time
          type: string
        ID:
          type: string
        Services:
          items:
            type: string
          nullable: true
          type: array
        Version:
          format: int64
          type: integer
      type: object
    api.Verdict:
      properties:
        DecidedAt:
          format: date-time
          type: string
        Message:
          type: string
        Previous:
          format: int64
          type: integer
        Reason:
          type: string
        Revision:
          format: int64
          type: integer
        RolledBack:
          type: boolean
        StartedAt:
          format: date-time
          type: string
        State:
          type: string
        Warning:
          type: string
      type: object
    api.Version:
      properties:
        ApiVersion:
          type: string
        ClusterID:
          type: string
        Engine:
          type: string
        MinAPIVersion:
          type: string
        NodeID:
          type: string
        Role:
          type: string
        State:
          type: string
        Version:
          type: string
      type: object
    api.Why:
      properties:
        Cause:
          type: string
        Container:
          $ref: '#/components/schemas/api.Testimony'
        DesiredState:
          type: string
        Evidence:
          items:
            type: string
          nullable: true
          type: array
        Fix:
          type: string
        Fixes:
          items:
            type: string
          nullable: true
          type: array
        ID:
          type: string
        Kind:
          type: string
        Name:
          type: string
        RetryAt:
          format: date-time
          type: string
        State:
          type: string
      type: object
    apierr.Cause:
      properties:
        field:
          type: string
        kind:
          type: string
        message:
          type: string
        name:
          type: string
      type: object
    appspec.Chart:
      properties:
        AppVersion:
          type: string
        Digest:
          type: string
        Name:
          type: string
        Version:
          type: string
      type: object
    appspec.Content:
      properties:
        Chart:
          $ref: '#/components/schemas/appspec.Chart'
        Computed:
          type: string
        Hooks:
          items:
            $ref: '#/components/schemas/appspec.Hook'
          nullable: true
          type: array
        Manifest:
          type: string
        Notes:
          type: string
        Sensitive:
          items:
            type: string
          nullable: true
          type: array
        Settings:
          $ref: '#/components/schemas/appspec.Settings'
        Spec:
          $ref: '#/components/schemas/stackspec.Spec'
        Values:
          type: string
      type: object
    appspec.Deploy:
      properties:
        Atomic:
          type: boolean
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        Content:
          $ref: '#/components/schemas/appspec.Content'
        Description:
          type: string
        HistoryMax:
          format: int64
          type: integer
        Install:
          type: boolean
        NoHooks:
          type: boolean
        Plan:
          type: boolean
        Revision:
          format: int64
          type: integer
        Snapshot:
          type: boolean
        TakeOwnership:
          type: boolean
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Wait:
          type: string
      type: object
    appspec.Details:
      properties:
        HookRuns:
          items:
            $ref: '#/components/schemas/appspec.Step'
          nullable: true
          type: array
        Notes:
          type: string
        Services:
          items:
            $ref: '#/components/schemas/stackspec.Progress'
          nullable: true
          type: array
      type: object
    appspec.Hook:
      properties:
        Events:
          items:
            type: string
          nullable: true
          type: array
        Service:
          $ref: '#/components/schemas/api.ServiceSpec'
        Weight:
          format: int64
          type: integer
      type: object
    appspec.Lookup:
      properties:
        Configs:
          additionalProperties:
            format: byte
            nullable: true
            type: string
          nullable: true
          type: object
        Manifests:
          items:
            type: string
          nullable: true
          type: array
        Names:
          items:
            type: string
          nullable: true
          type: array
        Secrets:
          additionalProperties:
            format: byte
            nullable: true
            type: string
          nullable: true
          type: object
        Sensitive:
          items:
            type: string
          nullable: true
          type: array
      type: object
    appspec.Operation:
      properties:
        Error:
          type: string
        FinishedAt:
          format: date-time
          type: string
        ID:
          type: string
        Revision:
          format: int64
          type: integer
        RolledBack:
          type: boolean
        StartedAt:
          format: date-time
          type: string
        Steps:
          items:
            $ref: '#/components/schemas/appspec.Step'
          nullable: true
          type: array
        TimedOut:
          type: boolean
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Type:
          type: string
      type: object
    appspec.Release:
      properties:
        History:
          items:
            $ref: '#/components/schemas/appspec.Revision'
          nullable: true
          type: array
        Name:
          type: string
        NextRevision:
          format: int64
          type: integer
        Operation:
          $ref: '#/components/schemas/appspec.Operation'
        Volumes:
          items:
            type: string
          nullable: true
          type: array
      type: object
    appspec.Result:
      properties:
        Operation:
          $ref: '#/components/schemas/appspec.Operation'
        Plan:
          $ref: '#/components/schemas/stackspec.Plan'
        RollbackTo:
          format: int64
          type: integer
        Volumes:
          items:
            type: string
          nullable: true
          type: array
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    appspec.Revision:
      properties:
        Author:
          type: string
        Chart:
          $ref: '#/components/schemas/appspec.Chart'
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        Description:
          type: string
        FailedHook:
          $ref: '#/components/schemas/appspec.Step'
        Number:
          format: int64
          type: integer
        RollbackTo:
          format: int64
          type: integer
        SameAs:
          format: int64
          type: integer
        Snapshot:
          $ref: '#/components/schemas/appspec.Snapshot'
        Status:
          type: string
        UpdatedAt:
          format: date-time
          type: string
      type: object
    appspec.Rollback:
      properties:
        Description:
          type: string
        HistoryMax:
          format: int64
          type: integer
        NoHooks:
          type: boolean
        Plan:
          type: boolean
        RerunJobs:
          type: boolean
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        To:
          format: int64
          type: integer
        Wait:
          type: string
        WithData:
          type: boolean
      type: object
    appspec.Settings:
      properties:
        Connect:
          items:
            type: string
          nullable: true
          type: array
        IgnoreKinds:
          items:
            type: string
          nullable: true
          type: array
        SkipCRDs:
          type: boolean
      type: object
    appspec.Snapshot:
      properties:
        Name:
          type: string
        TakenAt:
          format: date-time
          type: string
        VolumeIDs:
          items:
            type: string
          nullable: true
          type: array
      type: object
    appspec.Step:
      properties:
        Error:
          type: string
        Event:
          type: string
        FinishedAt:
          format: date-time
          type: string
        Hook:
          type: string
        IDs:
          items:
            type: string
          nullable: true
          type: array
        Logs:
          type: string
        NoWait:
          type: boolean
        Revision:
          format: int64
          type: integer
        StartedAt:
          format: date-time
          type: string
        State:
          type: string
        Type:
          type: string
      type: object
    appspec.Test:
      properties:
        Description:
          type: string
        HistoryMax:
          format: int64
          type: integer
        Names:
          items:
            type: string
          nullable: true
          type: array
        NoHooks:
          type: boolean
        Plan:
          type: boolean
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Wait:
          type: string
      type: object
    appspec.Uninstall:
      properties:
        Description:
          type: string
        HistoryMax:
          format: int64
          type: integer
        KeepHistory:
          type: boolean
        NoHooks:
          type: boolean
        Plan:
          type: boolean
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Wait:
          type: string
      type: object
    autoscale.Behavior:
      properties:
        Percent:
          format: int64
          type: integer
        Period:
          description: Nanoseconds.
          format: int64
          type: integer
        Replicas:
          format: int64
          type: integer
        Select:
          type: string
        Tolerance:
          type: number
        Window:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    autoscale.Decision:
      properties:
        Action:
          type: string
        At:
          format: date-time
          type: string
        From:
          format: int64
          type: integer
        Limit:
          type: string
        Message:
          type: string
        Recommended:
          format: int64
          type: integer
        Signals:
          items:
            $ref: '#/components/schemas/autoscale.Signal'
          nullable: true
          type: array
        To:
          format: int64
          type: integer
      type: object
    autoscale.Endpoint:
      properties:
        Secret:
          type: string
        URL:
          type: string
      type: object
    autoscale.External:
      properties:
        Field:
          type: string
        Kind:
          type: string
        PerReplica:
          type: number
        Query:
          type: string
        Secret:
          type: string
        Target:
          type: number
        URL:
          type: string
      type: object
    autoscale.Policy:
      properties:
        CPU:
          $ref: '#/components/schemas/autoscale.Target'
        ConnectionRate:
          type: number
        Connections:
          type: number
        Down:
          $ref: '#/components/schemas/autoscale.Behavior'
        External:
          items:
            $ref: '#/components/schemas/autoscale.External'
          nullable: true
          type: array
        Fallback:
          format: int64
          type: integer
        FallbackAfter:
          format: int64
          type: integer
        Idle:
          description: Nanoseconds.
          format: int64
          type: integer
        InFlight:
          type: number
        Max:
          format: int64
          type: integer
        Memory:
          $ref: '#/components/schemas/autoscale.Target'
        Min:
          format: int64
          type: integer
        Mode:
          type: string
        P95:
          description: Nanoseconds.
          format: int64
          type: integer
        RPS:
          type: number
        Schedule:
          items:
            $ref: '#/components/schemas/autoscale.Window'
          nullable: true
          type: array
        Up:
          $ref: '#/components/schemas/autoscale.Behavior'
        Warmup:
          description: Nanoseconds.
          format: int64
          type: integer
        Webhook:
          $ref: '#/components/schemas/autoscale.Endpoint'
      type: object
    autoscale.Shortfall:
      properties:
        AtQuota:
          type: boolean
        Constraints:
          items:
            type: string
          nullable: true
          type: array
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
        Reason:
          type: string
        Replicas:
          format: int64
          type: integer
        Since:
          format: date-time
          type: string
      type: object
    autoscale.Signal:
      properties:
        Error:
          type: string
        Missing:
          format: int64
          type: integer
        Name:
          type: string
        Proposed:
          format: int64
          type: integer
        Source:
          type: string
        Starting:
          format: int64
          type: integer
        Target:
          type: number
        Unit:
          type: string
        Value:
          type: number
      type: object
    autoscale.Status:
      properties:
        FromLabel:
          type: boolean
        LastScaled:
          format: date-time
          type: string
        Limit:
          type: string
        Message:
          type: string
        Policy:
          $ref: '#/components/schemas/autoscale.Policy'
        Recommended:
          format: int64
          type: integer
        Replicas:
          format: int64
          type: integer
        Running:
          format: int64
          type: integer
        Service:
          type: string
        ServiceID:
          type: string
        Shortfall:
          $ref: '#/components/schemas/autoscale.Shortfall'
        Signals:
          items:
            $ref: '#/components/schemas/autoscale.Signal'
          nullable: true
          type: array
        State:
          type: string
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    autoscale.Target:
      properties:
        Percent:
          format: int64
          type: integer
        Value:
          format: int64
          type: integer
      type: object
    autoscale.Window:
      properties:
        Days:
          type: string
        From:
          type: string
        Max:
          format: int64
          type: integer
        Min:
          format: int64
          type: integer
        To:
          type: string
        Zone:
          type: string
      type: object
    blkiodev.ThrottleDevice:
      properties:
        Path:
          type: string
        Rate:
          format: int64
          type: integer
      type: object
    blkiodev.WeightDevice:
      properties:
        Path:
          type: string
        Weight:
          format: int64
          type: integer
      type: object
    container.DeviceMapping:
      properties:
        CgroupPermissions:
          type: string
        PathInContainer:
          type: string
        PathOnHost:
          type: string
      type: object
    container.DeviceRequest:
      properties:
        Capabilities:
          items:
            items:
              type: string
            nullable: true
            type: array
          nullable: true
          type: array
        Count:
          format: int64
          type: integer
        DeviceIDs:
          items:
            type: string
          nullable: true
          type: array
        Driver:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
      type: object
    failure.Cause:
      properties:
        Logs:
          type: string
        Message:
          type: string
        Task:
          type: string
        TaskID:
          type: string
      type: object
    failure.Failure:
      properties:
        At:
          format: date-time
          type: string
        Container:
          type: string
        ExitCode:
          format: int64
          type: integer
        ID:
          type: string
        InPlace:
          type: boolean
        Kind:
          type: string
        Logs:
          type: string
        Message:
          type: string
        Node:
          type: string
        Revision:
          format: int64
          type: integer
        Service:
          type: string
        ServiceID:
          type: string
        Stack:
          type: string
        Task:
          type: string
        TaskID:
          type: string
      type: object
    failure.History:
      properties:
        Failures:
          items:
            $ref: '#/components/schemas/failure.Failure'
          nullable: true
          type: array
        Services:
          additionalProperties:
            $ref: '#/components/schemas/failure.Summary'
          nullable: true
          type: object
      type: object
    failure.Summary:
      properties:
        Crashing:
          type: boolean
        FailedDeploys:
          format: int64
          type: integer
        FailedRuns:
          format: int64
          type: integer
        Last:
          $ref: '#/components/schemas/failure.Failure'
        LastDay:
          format: int64
          type: integer
        LastSuccess:
          format: date-time
          type: string
        OOMKills:
          format: int64
          type: integer
        Restarts:
          format: int64
          type: integer
      type: object
    gitspec.Absence:
      properties:
        Overdue:
          type: boolean
        Task:
          type: string
      type: object
    gitspec.Commit:
      properties:
        Hash:
          type: string
        Subject:
          type: string
      type: object
    gitspec.Create:
      properties:
        AgeKey:
          type: string
        Branch:
          type: string
        CACert:
          type: string
        Chart:
          type: string
        DryRun:
          type: boolean
        EnvFiles:
          items:
            type: string
          nullable: true
          type: array
        Files:
          items:
            type: string
          nullable: true
          type: array
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Interval:
          description: Nanoseconds.
          format: int64
          type: integer
        KnownHosts:
          type: string
        Profiles:
          items:
            type: string
          nullable: true
          type: array
        Prune:
          type: boolean
        RegistrySecret:
          type: string
        Secret:
          type: string
        Stack:
          type: string
        Tag:
          type: string
        URL:
          type: string
        Values:
          items:
            type: string
          nullable: true
          type: array
      type: object
    gitspec.Deploy:
      properties:
        BaseUpdate:
          type: boolean
        Commit:
          $ref: '#/components/schemas/gitspec.Commit'
        Digest:
          type: string
        Error:
          type: string
        MissingImages:
          items:
            type: string
          nullable: true
          type: array
        Orphans:
          items:
            type: string
          nullable: true
          type: array
        Outcome:
          type: string
        Rehearsal:
          type: string
        Revision:
          format: int64
          type: integer
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    gitspec.Failure:
      properties:
        Commit:
          $ref: '#/components/schemas/gitspec.Commit'
        Digest:
          type: string
        Error:
          type: string
        Since:
          format: date-time
          type: string
      type: object
    gitspec.Report:
      properties:
        Failure:
          $ref: '#/components/schemas/gitspec.Failure'
        Pending:
          $ref: '#/components/schemas/gitspec.Deploy'
        Plan:
          type: string
        Sync:
          format: int64
          type: integer
        Unchanged:
          $ref: '#/components/schemas/gitspec.Commit'
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    gitspec.Source:
      properties:
        Absence:
          $ref: '#/components/schemas/gitspec.Absence'
        AwaitsPromotion:
          type: boolean
        Branch:
          type: string
        CACert:
          type: string
        Changed:
          items:
            type: string
          nullable: true
          type: array
        Chart:
          type: string
        Deploy:
          $ref: '#/components/schemas/gitspec.Deploy'
        DryRun:
          type: boolean
        EnvFiles:
          items:
            type: string
          nullable: true
          type: array
        Failure:
          $ref: '#/components/schemas/gitspec.Failure'
        Files:
          items:
            type: string
          nullable: true
          type: array
        Generation:
          format: int64
          type: integer
        Grants:
          items:
            type: string
          nullable: true
          type: array
        HasAgeKey:
          type: boolean
        Head:
          $ref: '#/components/schemas/gitspec.Commit'
        Interval:
          description: Nanoseconds.
          format: int64
          type: integer
        KnownHosts:
          type: string
        Live:
          $ref: '#/components/schemas/gitspec.Commit'
        New:
          type: boolean
        Paused:
          type: string
        Pending:
          $ref: '#/components/schemas/gitspec.Deploy'
        Plan:
          type: string
        PolledAt:
          format: date-time
          type: string
        Profiles:
          items:
            type: string
          nullable: true
          type: array
        Prune:
          type: boolean
        PullOnly:
          type: string
        PullRequested:
          format: int64
          type: integer
        RegistrySecret:
          type: string
        Secret:
          type: string
        Service:
          type: string
        Stack:
          type: string
        Strict:
          type: boolean
        SyncsDone:
          format: int64
          type: integer
        SyncsRequested:
          format: int64
          type: integer
        Tag:
          type: string
        URL:
          type: string
        Values:
          items:
            type: string
          nullable: true
          type: array
        WaitsFor:
          type: string
      type: object
    gitspec.Update:
      properties:
        AgeKey:
          type: string
        Branch:
          type: string
        CACert:
          type: string
        Chart:
          type: string
        EnvFiles:
          items:
            type: string
          nullable: true
          type: array
        Files:
          items:
            type: string
          nullable: true
          type: array
        Generation:
          format: int64
          type: integer
        Grants:
          items:
            type: string
          nullable: true
          type: array
        Interval:
          description: Nanoseconds.
          format: int64
          type: integer
        KnownHosts:
          type: string
        Profiles:
          items:
            type: string
          nullable: true
          type: array
        Prune:
          type: boolean
        RegistrySecret:
          type: string
        Secret:
          type: string
        Stack:
          type: string
        Tag:
          type: string
        URL:
          type: string
        Values:
          items:
            type: string
          nullable: true
          type: array
      type: object
    go-units.Ulimit:
      properties:
        Hard:
          format: int64
          type: integer
        Name:
          type: string
        Soft:
          format: int64
          type: integer
      type: object
    httperr.Response:
      properties:
        causes:
          items:
            $ref: '#/components/schemas/apierr.Cause'
          nullable: true
          type: array
        message:
          type: string
      type: object
    imagespec.BuildEvent:
      properties:
        Failure:
          $ref: '#/components/schemas/imagespec.BuildFailure'
        Result:
          $ref: '#/components/schemas/imagespec.BuildResult'
        Step:
          type: string
        Warning:
          type: string
      type: object
    imagespec.BuildFailure:
      properties:
        Message:
          type: string
        Output:
          items:
            type: string
          nullable: true
          type: array
      type: object
    imagespec.BuildResult:
      properties:
        Bases:
          items:
            type: string
          nullable: true
          type: array
        ID:
          type: string
        Images:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Platform:
          $ref: '#/components/schemas/swarm.Platform'
        Version:
          format: int64
          type: integer
      type: object
    imagespec.Login:
      properties:
        Failure:
          $ref: '#/components/schemas/imagespec.LoginFailure'
        Program:
          type: string
        Registry:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        Username:
          type: string
      type: object
    imagespec.LoginFailure:
      properties:
        Error:
          type: string
        Refused:
          type: boolean
        Since:
          format: date-time
          type: string
      type: object
    imagespec.LoginRequest:
      properties:
        Password:
          type: string
        Program:
          type: string
        Registry:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        Username:
          type: string
      type: object
    imagespec.Tag:
      properties:
        Digest:
          type: string
        Error:
          type: string
        Image:
          type: string
        IsBase:
          type: boolean
        Mode:
          type: string
        Newest:
          type: string
        SeenAt:
          format: date-time
          type: string
        Service:
          type: string
        Stack:
          type: string
        WaitsFor:
          type: string
      type: object
    ingress.AuthService:
      properties:
        Path:
          type: string
        Port:
          format: int64
          type: integer
        Service:
          type: string
      type: object
    ingress.CORS:
      properties:
        Credentials:
          type: boolean
        ExposeHeaders:
          items:
            type: string
          nullable: true
          type: array
        Headers:
          items:
            type: string
          nullable: true
          type: array
        MaxAge:
          description: Nanoseconds.
          format: int64
          type: integer
        Methods:
          items:
            type: string
          nullable: true
          type: array
        Origins:
          items:
            type: string
          nullable: true
          type: array
      type: object
    ingress.DNSSettings:
      properties:
        Provider:
          type: string
        Resolver:
          type: string
        Secret:
          type: string
        Server:
          type: string
      type: object
    ingress.ErrorPage:
      properties:
        Config:
          type: string
        Status:
          type: string
      type: object
    ingress.Header:
      properties:
        Name:
          type: string
        Value:
          type: string
      type: object
    ingress.Maintenance:
      properties:
        Allow:
          items:
            type: string
          nullable: true
          type: array
        Host:
          type: string
      type: object
    ingress.NodeStatus:
      properties:
        Floating:
          type: boolean
        ID:
          type: string
        Name:
          type: string
        Outdated:
          type: boolean
        Problems:
          items:
            type: string
          nullable: true
          type: array
        Serving:
          type: boolean
      type: object
    ingress.Pattern:
      properties:
        Code:
          format: int64
          type: integer
        Regexp:
          type: string
        Replacement:
          type: string
      type: object
    ingress.Rate:
      properties:
        Period:
          description: Nanoseconds.
          format: int64
          type: integer
        Requests:
          format: int64
          type: integer
      type: object
    ingress.Route:
      properties:
        AddHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        AddResponseHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Allow:
          items:
            type: string
          nullable: true
          type: array
        AllowHTTP:
          type: boolean
        AuthHeaders:
          items:
            type: string
          nullable: true
          type: array
        AuthSignIn:
          type: string
        BasicAuth:
          type: string
        Buffer:
          type: boolean
        Burst:
          format: int64
          type: integer
        CORS:
          $ref: '#/components/schemas/ingress.CORS'
        CanaryCookie:
          $ref: '#/components/schemas/ingress.Header'
        CanaryHeader:
          $ref: '#/components/schemas/ingress.Header'
        ClientCA:
          type: string
        Compress:
          type: boolean
        DNSChallenge:
          type: boolean
        ErrorPages:
          items:
            $ref: '#/components/schemas/ingress.ErrorPage'
          nullable: true
          type: array
        Exact:
          type: boolean
        ForwardAuth:
          $ref: '#/components/schemas/ingress.AuthService'
        Headers:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Hidden:
          type: boolean
        Host:
          type: string
        IgnoreCase:
          type: boolean
        KeySecret:
          type: string
        MaxBody:
          format: int64
          type: integer
        MergeSlashes:
          type: boolean
        Method:
          type: string
        Optional:
          type: boolean
        Order:
          format: int64
          type: integer
        Path:
          type: string
        Plaintext:
          type: boolean
        Port:
          format: int64
          type: integer
        PortCheck:
          format: int64
          type: integer
        Preview:
          type: boolean
        Priority:
          format: int64
          type: integer
        Protocol:
          type: string
        RateGroup:
          type: string
        RateLimit:
          $ref: '#/components/schemas/ingress.Rate'
        Redirect:
          type: string
        RedirectCode:
          format: int64
          type: integer
        RedirectPatterns:
          items:
            $ref: '#/components/schemas/ingress.Pattern'
          nullable: true
          type: array
        Respond:
          format: int64
          type: integer
        ResponseHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Rewrite:
          type: string
        RewritePatterns:
          items:
            $ref: '#/components/schemas/ingress.Pattern'
          nullable: true
          type: array
        SetHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Sticky:
          type: boolean
        StringPrefix:
          type: boolean
        TLS:
          type: string
        TLSSecret:
          type: string
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Use:
          items:
            type: string
          nullable: true
          type: array
        Users:
          items:
            type: string
          nullable: true
          type: array
        Weight:
          format: int64
          type: integer
      type: object
    ingress.RouteStatus:
      properties:
        AddHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        AddResponseHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Allow:
          items:
            type: string
          nullable: true
          type: array
        AllowHTTP:
          type: boolean
        AuthHeaders:
          items:
            type: string
          nullable: true
          type: array
        AuthSignIn:
          type: string
        BasicAuth:
          type: string
        Blocked:
          type: string
        Buffer:
          type: boolean
        Burst:
          format: int64
          type: integer
        CORS:
          $ref: '#/components/schemas/ingress.CORS'
        CanaryCookie:
          $ref: '#/components/schemas/ingress.Header'
        CanaryHeader:
          $ref: '#/components/schemas/ingress.Header'
        Certificate:
          type: string
        ClientCA:
          type: string
        Compress:
          type: boolean
        DNSChallenge:
          type: boolean
        ErrorPages:
          items:
            $ref: '#/components/schemas/ingress.ErrorPage'
          nullable: true
          type: array
        Exact:
          type: boolean
        ForwardAuth:
          $ref: '#/components/schemas/ingress.AuthService'
        Headers:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Hidden:
          type: boolean
        Host:
          type: string
        IgnoreCase:
          type: boolean
        KeySecret:
          type: string
        Maintenance:
          type: boolean
        MaxBody:
          format: int64
          type: integer
        MergeSlashes:
          type: boolean
        Method:
          type: string
        NotAfter:
          format: date-time
          type: string
        Optional:
          type: boolean
        Order:
          format: int64
          type: integer
        Path:
          type: string
        Plaintext:
          type: boolean
        Port:
          format: int64
          type: integer
        PortCheck:
          format: int64
          type: integer
        Preview:
          type: boolean
        Priority:
          format: int64
          type: integer
        Problems:
          items:
            type: string
          nullable: true
          type: array
        Protocol:
          type: string
        Rate:
          type: number
        RateGroup:
          type: string
        RateLimit:
          $ref: '#/components/schemas/ingress.Rate'
        Ready:
          format: int64
          type: integer
        Redirect:
          type: string
        RedirectCode:
          format: int64
          type: integer
        RedirectPatterns:
          items:
            $ref: '#/components/schemas/ingress.Pattern'
          nullable: true
          type: array
        Respond:
          format: int64
          type: integer
        ResponseHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Rewrite:
          type: string
        RewritePatterns:
          items:
            $ref: '#/components/schemas/ingress.Pattern'
          nullable: true
          type: array
        Service:
          type: string
        ServiceID:
          type: string
        SetHeaders:
          items:
            $ref: '#/components/schemas/ingress.Header'
          nullable: true
          type: array
        Sticky:
          type: boolean
        StringPrefix:
          type: boolean
        TLS:
          type: string
        TLSSecret:
          type: string
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        URL:
          type: string
        Use:
          items:
            type: string
          nullable: true
          type: array
        Users:
          items:
            type: string
          nullable: true
          type: array
        Weight:
          format: int64
          type: integer
      type: object
    ingress.Settings:
      properties:
        ACMEDirectory:
          type: string
        ACMEEmail:
          type: string
        ACMERoots:
          type: string
        AccessLog:
          type: boolean
        DNS:
          $ref: '#/components/schemas/ingress.DNSSettings'
        FloatingAddr:
          type: string
        HTTPPort:
          format: int64
          type: integer
        HTTPSPort:
          format: int64
          type: integer
        Nodes:
          items:
            type: string
          nullable: true
          type: array
        ProxyProtocol:
          type: boolean
        PublicHTTPSPort:
          format: int64
          type: integer
        Shared:
          items:
            $ref: '#/components/schemas/ingress.SharedOptions'
          nullable: true
          type: array
        TraefikLabels:
          type: boolean
        TraefikMode:
          type: string
        TraefikOptIn:
          type: boolean
        TrustedProxies:
          items:
            type: string
          nullable: true
          type: array
      type: object
    ingress.SettingsPlan:
      properties:
        Added:
          additionalProperties:
            items:
              $ref: '#/components/schemas/ingress.Route'
            nullable: true
            type: array
          nullable: true
          type: object
        Removed:
          additionalProperties:
            items:
              $ref: '#/components/schemas/ingress.Route'
            nullable: true
            type: array
          nullable: true
          type: object
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    ingress.SharedOptions:
      properties:
        Name:
          type: string
        Options:
          $ref: '#/components/schemas/ingress.Route'
      type: object
    ingress.Status:
      properties:
        Nodes:
          items:
            $ref: '#/components/schemas/ingress.NodeStatus'
          nullable: true
          type: array
        Routes:
          items:
            $ref: '#/components/schemas/ingress.RouteStatus'
          nullable: true
          type: array
        Skipped:
          items:
            type: string
          nullable: true
          type: array
      type: object
    ingress.StoredSettings:
      properties:
        Level:
          format: int64
          type: integer
        RootCert:
          type: string
        Settings:
          $ref: '#/components/schemas/ingress.Settings'
        Version:
          format: int64
          type: integer
      type: object
    jobspec.Job:
      properties:
        Active:
          format: int64
          type: integer
        ID:
          type: string
        Last:
          $ref: '#/components/schemas/jobspec.Status'
        Name:
          type: string
        NextRun:
          format: date-time
          type: string
        Paused:
          type: boolean
        Policy:
          $ref: '#/components/schemas/jobspec.Policy'
        Stopped:
          type: boolean
      type: object
    jobspec.Policy:
      properties:
        After:
          items:
            type: string
          nullable: true
          type: array
        Backoff:
          description: Nanoseconds.
          format: int64
          type: integer
        Cron:
          items:
            type: string
          nullable: true
          type: array
        Deadline:
          description: Nanoseconds.
          format: int64
          type: integer
        Jitter:
          description: Nanoseconds.
          format: int64
          type: integer
        KeepFailed:
          format: int64
          type: integer
        KeepOK:
          format: int64
          type: integer
        MaxBackoff:
          description: Nanoseconds.
          format: int64
          type: integer
        Missed:
          type: string
        Overlap:
          type: string
        Paused:
          type: boolean
        Retries:
          format: int64
          type: integer
        SharedRetries:
          type: boolean
        StartWithin:
          description: Nanoseconds.
          format: int64
          type: integer
        TTL:
          description: Nanoseconds.
          format: int64
          type: integer
        TimeZone:
          type: string
      type: object
    jobspec.Run:
      properties:
        CreatedAt:
          format: date-time
          type: string
        ExitCode:
          format: int64
          type: integer
        FinishedAt:
          format: date-time
          type: string
        ID:
          type: string
        Message:
          type: string
        Number:
          format: int64
          type: integer
        Revision:
          format: int64
          type: integer
        ScheduledAt:
          format: date-time
          type: string
        ServiceID:
          type: string
        StartedAt:
          format: date-time
          type: string
        State:
          type: string
        Tasks:
          items:
            $ref: '#/components/schemas/jobspec.Task'
          nullable: true
          type: array
        Trigger:
          type: string
      type: object
    jobspec.Status:
      properties:
        ExitCode:
          format: int64
          type: integer
        FinishedAt:
          format: date-time
          type: string
        Message:
          type: string
        StartedAt:
          format: date-time
          type: string
        State:
          type: string
      type: object
    jobspec.Task:
      properties:
        ID:
          type: string
        State:
          type: string
      type: object
    mount.BindOptions:
      properties:
        CreateMountpoint:
          type: boolean
        NonRecursive:
          type: boolean
        Propagation:
          type: string
        ReadOnlyForceRecursive:
          type: boolean
        ReadOnlyNonRecursive:
          type: boolean
      type: object
    mount.ClusterOptions:
      type: object
    mount.Driver:
      properties:
        Name:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
      type: object
    mount.ImageOptions:
      properties:
        Subpath:
          type: string
      type: object
    mount.Mount:
      properties:
        BindOptions:
          $ref: '#/components/schemas/mount.BindOptions'
        ClusterOptions:
          $ref: '#/components/schemas/mount.ClusterOptions'
        Consistency:
          type: string
        ImageOptions:
          $ref: '#/components/schemas/mount.ImageOptions'
        ReadOnly:
          type: boolean
        Source:
          type: string
        Target:
          type: string
        TmpfsOptions:
          $ref: '#/components/schemas/mount.TmpfsOptions'
        Type:
          type: string
        VolumeOptions:
          $ref: '#/components/schemas/mount.VolumeOptions'
      type: object
    mount.TmpfsOptions:
      properties:
        Mode:
          format: int64
          type: integer
        Options:
          items:
            items:
              type: string
            nullable: true
            type: array
          nullable: true
          type: array
        SizeBytes:
          format: int64
          type: integer
      type: object
    mount.VolumeOptions:
      properties:
        DriverConfig:
          $ref: '#/components/schemas/mount.Driver'
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        NoCopy:
          type: boolean
        Subpath:
          type: string
      type: object
    netpolicy.Policy:
      properties:
        Egress:
          $ref: '#/components/schemas/netpolicy.Rules'
        Ingress:
          $ref: '#/components/schemas/netpolicy.Rules'
      type: object
    netpolicy.Port:
      properties:
        First:
          format: int64
          type: integer
        Last:
          format: int64
          type: integer
        Protocol:
          type: string
      type: object
    netpolicy.Rule:
      properties:
        Except:
          items:
            type: string
          nullable: true
          type: array
        Labels:
          items:
            type: string
          nullable: true
          type: array
        Name:
          type: string
        Ports:
          items:
            $ref: '#/components/schemas/netpolicy.Port'
          nullable: true
          type: array
        Service:
          type: string
        Stack:
          type: string
        Subnet:
          type: string
      type: object
    netpolicy.Rules:
      properties:
        Allow:
          items:
            $ref: '#/components/schemas/netpolicy.Rule'
          nullable: true
          type: array
        Restricted:
          type: boolean
      type: object
    network.ConfigReference:
      nullable: true
      properties:
        Network:
          type: string
      type: object
    network.CreateRequest:
      properties:
        Attachable:
          type: boolean
        CheckDuplicate:
          type: boolean
        ConfigFrom:
          $ref: '#/components/schemas/network.ConfigReference'
        ConfigOnly:
          type: boolean
        Driver:
          type: string
        EnableIPv4:
          type: boolean
        EnableIPv6:
          type: boolean
        IPAM:
          $ref: '#/components/schemas/network.IPAM'
        Ingress:
          type: boolean
        Internal:
          type: boolean
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Name:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Scope:
          type: string
      type: object
    network.IPAM:
      nullable: true
      properties:
        Config:
          items:
            $ref: '#/components/schemas/network.IPAMConfig'
          nullable: true
          type: array
        Driver:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
      type: object
    network.IPAMConfig:
      properties:
        AuxiliaryAddresses:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Gateway:
          type: string
        IPRange:
          type: string
        Subnet:
          type: string
      type: object
    notify.Destination:
      properties:
        CreatedAt:
          format: date-time
          type: string
        Delay:
          description: Nanoseconds.
          format: int64
          type: integer
        Error:
          type: string
        Name:
          type: string
        Problems:
          items:
            $ref: '#/components/schemas/notify.Problem'
          nullable: true
          type: array
        SentAt:
          format: date-time
          type: string
        Server:
          type: string
        To:
          items:
            type: string
          nullable: true
          type: array
        Type:
          type: string
      type: object
    notify.Problem:
      properties:
        cause:
          type: string
        endedAt:
          format: date-time
          type: string
        fix:
          type: string
        kind:
          type: string
        name:
          type: string
        severity:
          type: string
        stack:
          type: string
        startedAt:
          format: date-time
          type: string
        status:
          type: string
        summary:
          type: string
      type: object
    notify.Spec:
      properties:
        Delay:
          description: Nanoseconds.
          format: int64
          type: integer
        From:
          type: string
        Name:
          type: string
        Secret:
          type: string
        To:
          items:
            type: string
          nullable: true
          type: array
        Type:
          type: string
        URL:
          type: string
      type: object
    overview.Node:
      properties:
        Addr:
          type: string
        Availability:
          type: string
        Capacity:
          $ref: '#/components/schemas/usage.Amount'
        ID:
          type: string
        ManagerStatus:
          $ref: '#/components/schemas/api.ManagerStatus'
        Name:
          type: string
        Problem:
          $ref: '#/components/schemas/api.Problem'
        Reserved:
          $ref: '#/components/schemas/usage.Amount'
        Role:
          type: string
        Running:
          format: int64
          type: integer
        State:
          type: string
        Tasks:
          format: int64
          type: integer
      type: object
    overview.Overview:
      properties:
        Nodes:
          items:
            $ref: '#/components/schemas/overview.Node'
          nullable: true
          type: array
        Services:
          items:
            $ref: '#/components/schemas/overview.Service'
          nullable: true
          type: array
        Tasks:
          items:
            $ref: '#/components/schemas/overview.Task'
          nullable: true
          type: array
        TotalTasks:
          format: int64
          type: integer
      type: object
    overview.Service:
      properties:
        Available:
          format: int64
          type: integer
        Converged:
          type: boolean
        Desired:
          format: int64
          type: integer
        DownBefore:
          type: boolean
        Failed:
          type: boolean
        Failures:
          $ref: '#/components/schemas/failure.Summary'
        ID:
          type: string
        Image:
          type: string
        LastRun:
          $ref: '#/components/schemas/jobspec.Status'
        Message:
          type: string
        Mode:
          type: string
        Name:
          type: string
        Problem:
          $ref: '#/components/schemas/api.Problem'
        Rollout:
          $ref: '#/components/schemas/rollout.Status'
        Running:
          format: int64
          type: integer
        Sleeping:
          type: boolean
        Stack:
          type: string
        Stopped:
          type: boolean
        UpdateState:
          type: string
        UpdatedAt:
          format: date-time
          type: string
        Verdict:
          $ref: '#/components/schemas/api.Verdict'
        WaitsForData:
          type: boolean
      type: object
    overview.Task:
      properties:
        DesiredState:
          type: string
        Err:
          type: string
        ID:
          type: string
        Node:
          type: string
        NodeDown:
          type: boolean
        NodeID:
          type: string
        Revision:
          format: int64
          type: integer
        Service:
          type: string
        Slot:
          format: int64
          type: integer
        State:
          type: string
        UpdatedAt:
          format: date-time
          type: string
      type: object
    quotaspec.Amounts:
      properties:
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
        StorageBytes:
          format: int64
          type: integer
        Tasks:
          format: int64
          type: integer
      type: object
    quotaspec.Defaults:
      properties:
        LimitMemory:
          format: int64
          type: integer
        ReserveMemory:
          format: int64
          type: integer
        ReserveNanoCPUs:
          format: int64
          type: integer
      type: object
    quotaspec.Spec:
      properties:
        Defaults:
          $ref: '#/components/schemas/quotaspec.Defaults'
        Limits:
          $ref: '#/components/schemas/quotaspec.Amounts'
        Name:
          type: string
        Stacks:
          items:
            type: string
          nullable: true
          type: array
      type: object
    quotaspec.Status:
      properties:
        Defaults:
          $ref: '#/components/schemas/quotaspec.Defaults'
        Limits:
          $ref: '#/components/schemas/quotaspec.Amounts'
        Name:
          type: string
        OfManifest:
          type: boolean
        Stacks:
          items:
            type: string
          nullable: true
          type: array
        Used:
          $ref: '#/components/schemas/quotaspec.Amounts'
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    rollout.BlueGreen:
      properties:
        Preview:
          type: string
        Promote:
          type: string
        Retain:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    rollout.Canary:
      properties:
        Hold:
          description: Nanoseconds.
          format: int64
          type: integer
        MaxErrors:
          type: number
        MaxP95:
          description: Nanoseconds.
          format: int64
          type: integer
        MinRequests:
          format: int64
          type: integer
        Steps:
          items:
            format: int64
            type: integer
          nullable: true
          type: array
      type: object
    rollout.Status:
      properties:
        Approved:
          type: boolean
        Paused:
          type: boolean
        Phase:
          type: string
        Reason:
          type: string
        Retired:
          items:
            format: int64
            type: integer
          nullable: true
          type: array
        Revision:
          format: int64
          type: integer
        Since:
          format: date-time
          type: string
        StartedAt:
          format: date-time
          type: string
        Step:
          format: int64
          type: integer
        Strategy:
          $ref: '#/components/schemas/rollout.Strategy'
        Weight:
          format: int64
          type: integer
      type: object
    rollout.Strategy:
      properties:
        BlueGreen:
          $ref: '#/components/schemas/rollout.BlueGreen'
        Canary:
          $ref: '#/components/schemas/rollout.Canary'
      type: object
    runspec.Address:
      properties:
        IP:
          type: string
        Network:
          type: string
      type: object
    runspec.Bind:
      properties:
        Archive:
          type: string
        Target:
          type: string
      type: object
    runspec.CSI:
      properties:
        Name:
          type: string
        Roles:
          items:
            type: string
          nullable: true
          type: array
      type: object
    runspec.Capacity:
      properties:
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
      type: object
    runspec.Container:
      properties:
        BlkioDeviceReadBps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceReadIOps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceWriteBps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceWriteIOps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioWeight:
          format: int64
          type: integer
        BlkioWeightDevice:
          items:
            $ref: '#/components/schemas/blkiodev.WeightDevice'
          nullable: true
          type: array
        CgroupParent:
          type: string
        CpuPeriod:
          format: int64
          type: integer
        CpuQuota:
          format: int64
          type: integer
        CpuRealtimePeriod:
          format: int64
          type: integer
        CpuRealtimeRuntime:
          format: int64
          type: integer
        CpuShares:
          format: int64
          type: integer
        CpusetCpus:
          type: string
        CpusetMems:
          type: string
        DeviceCgroupRules:
          items:
            type: string
          nullable: true
          type: array
        DeviceRequests:
          items:
            $ref: '#/components/schemas/container.DeviceRequest'
          nullable: true
          type: array
        Devices:
          items:
            $ref: '#/components/schemas/container.DeviceMapping'
          nullable: true
          type: array
        Env:
          items:
            $ref: '#/components/schemas/runspec.EnvVar'
          nullable: true
          type: array
        ExpandArgs:
          type: boolean
        KernelMemory:
          format: int64
          type: integer
        Limits:
          $ref: '#/components/schemas/swarm.Limit'
        MemoryReservation:
          format: int64
          type: integer
        MemorySwap:
          format: int64
          type: integer
        MemorySwappiness:
          format: int64
          type: integer
        Mounts:
          items:
            $ref: '#/components/schemas/runspec.VolumeMount'
          nullable: true
          type: array
        Name:
          type: string
        NonRoot:
          type: boolean
        OomKillDisable:
          type: boolean
        Platform:
          type: string
        PostStart:
          items:
            $ref: '#/components/schemas/runspec.Hook'
          nullable: true
          type: array
        PreStop:
          items:
            $ref: '#/components/schemas/runspec.Hook'
          nullable: true
          type: array
        Privileged:
          type: boolean
        Probes:
          $ref: '#/components/schemas/runspec.Probes'
        Pull:
          type: string
        Runtime:
          type: string
        SecurityOpt:
          items:
            type: string
          nullable: true
          type: array
        ShmSize:
          format: int64
          type: integer
        Spec:
          $ref: '#/components/schemas/swarm.ContainerSpec'
        Tmpfs:
          additionalProperties:
            type: string
          nullable: true
          type: object
      type: object
    runspec.Directory:
      properties:
        Files:
          items:
            $ref: '#/components/schemas/runspec.File'
          nullable: true
          type: array
      type: object
    runspec.EnvVar:
      properties:
        Capacity:
          $ref: '#/components/schemas/runspec.Capacity'
        Config:
          type: string
        Field:
          type: string
        Name:
          type: string
        Secret:
          type: string
        Value:
          type: string
      type: object
    runspec.FSGroup:
      properties:
        GID:
          format: int64
          type: integer
        OnRootMismatch:
          type: boolean
      type: object
    runspec.File:
      properties:
        Config:
          type: string
        Content:
          type: string
        Field:
          type: string
        Mode:
          format: int64
          type: integer
        Path:
          type: string
        Secret:
          type: string
      type: object
    runspec.GRPCProbe:
      properties:
        Port:
          format: int64
          type: integer
        Service:
          type: string
      type: object
    runspec.HTTPProbe:
      properties:
        Headers:
          items:
            $ref: '#/components/schemas/runspec.Header'
          nullable: true
          type: array
        Path:
          type: string
        Port:
          format: int64
          type: integer
        TLS:
          type: boolean
      type: object
    runspec.Header:
      properties:
        Name:
          type: string
        Value:
          type: string
      type: object
    runspec.Hook:
      properties:
        Cmd:
          items:
            type: string
          nullable: true
          type: array
        Env:
          items:
            type: string
          nullable: true
          type: array
        Privileged:
          type: boolean
        User:
          type: string
        WorkingDir:
          type: string
      type: object
    runspec.Port:
      properties:
        HostIP:
          type: string
        Protocol:
          type: string
        PublishedPort:
          format: int64
          type: integer
        TargetPort:
          format: int64
          type: integer
      type: object
    runspec.Probe:
      properties:
        Exec:
          items:
            type: string
          nullable: true
          type: array
        FailureThreshold:
          format: int64
          type: integer
        GRPC:
          $ref: '#/components/schemas/runspec.GRPCProbe'
        HTTP:
          $ref: '#/components/schemas/runspec.HTTPProbe'
        InitialDelay:
          description: Nanoseconds.
          format: int64
          type: integer
        Period:
          description: Nanoseconds.
          format: int64
          type: integer
        SuccessThreshold:
          format: int64
          type: integer
        TCP:
          $ref: '#/components/schemas/runspec.TCPProbe'
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    runspec.Probes:
      properties:
        Liveness:
          $ref: '#/components/schemas/runspec.Probe'
        Readiness:
          $ref: '#/components/schemas/runspec.Probe'
        Startup:
          $ref: '#/components/schemas/runspec.Probe'
      type: object
    runspec.Scratch:
      properties:
        Memory:
          type: boolean
        Size:
          format: int64
          type: integer
      type: object
    runspec.Spec:
      properties:
        Addresses:
          items:
            $ref: '#/components/schemas/runspec.Address'
          nullable: true
          type: array
        Annotations:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Binds:
          items:
            $ref: '#/components/schemas/runspec.Bind'
          nullable: true
          type: array
        BlkioDeviceReadBps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceReadIOps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceWriteBps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioDeviceWriteIOps:
          items:
            $ref: '#/components/schemas/blkiodev.ThrottleDevice'
          nullable: true
          type: array
        BlkioWeight:
          format: int64
          type: integer
        BlkioWeightDevice:
          items:
            $ref: '#/components/schemas/blkiodev.WeightDevice'
          nullable: true
          type: array
        CSI:
          $ref: '#/components/schemas/runspec.CSI'
        CgroupParent:
          type: string
        CgroupnsMode:
          type: string
        CpuPeriod:
          format: int64
          type: integer
        CpuQuota:
          format: int64
          type: integer
        CpuRealtimePeriod:
          format: int64
          type: integer
        CpuRealtimeRuntime:
          format: int64
          type: integer
        CpuShares:
          format: int64
          type: integer
        CpusetCpus:
          type: string
        CpusetMems:
          type: string
        DeviceCgroupRules:
          items:
            type: string
          nullable: true
          type: array
        DeviceRequests:
          items:
            $ref: '#/components/schemas/container.DeviceRequest'
          nullable: true
          type: array
        Devices:
          items:
            $ref: '#/components/schemas/container.DeviceMapping'
          nullable: true
          type: array
        Domainname:
          type: string
        Env:
          items:
            $ref: '#/components/schemas/runspec.EnvVar'
          nullable: true
          type: array
        ExpandArgs:
          type: boolean
        ExposedPorts:
          items:
            type: string
          nullable: true
          type: array
        FSGroup:
          $ref: '#/components/schemas/runspec.FSGroup'
        Identity:
          type: string
        ImageID:
          type: string
        InitContainers:
          items:
            $ref: '#/components/schemas/runspec.Container'
          nullable: true
          type: array
        IpcMode:
          type: string
        KernelMemory:
          format: int64
          type: integer
        MacAddress:
          type: string
        MainName:
          type: string
        MemoryReservation:
          format: int64
          type: integer
        MemorySwap:
          format: int64
          type: integer
        MemorySwappiness:
          format: int64
          type: integer
        Mounts:
          items:
            $ref: '#/components/schemas/runspec.VolumeMount'
          nullable: true
          type: array
        NonRoot:
          type: boolean
        OomKillDisable:
          type: boolean
        PidMode:
          type: string
        Platform:
          type: string
        Pod:
          type: boolean
        Ports:
          items:
            $ref: '#/components/schemas/runspec.Port'
          nullable: true
          type: array
        PostStart:
          items:
            $ref: '#/components/schemas/runspec.Hook'
          nullable: true
          type: array
        PreStop:
          items:
            $ref: '#/components/schemas/runspec.Hook'
          nullable: true
          type: array
        Privileged:
          type: boolean
        Probes:
          $ref: '#/components/schemas/runspec.Probes'
        PublishAllPorts:
          type: boolean
        Pull:
          type: string
        Runtime:
          type: string
        SecurityOpt:
          items:
            type: string
          nullable: true
          type: array
        SelfImage:
          type: boolean
        ShmSize:
          format: int64
          type: integer
        Sidecars:
          items:
            $ref: '#/components/schemas/runspec.Container'
          nullable: true
          type: array
        StartOrder:
          items:
            type: string
          nullable: true
          type: array
        StdinOnce:
          type: boolean
        StorageOpt:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Tmpfs:
          additionalProperties:
            type: string
          nullable: true
          type: object
        UTSMode:
          type: string
        UsernsMode:
          type: string
        Volumes:
          items:
            $ref: '#/components/schemas/runspec.Volume'
          nullable: true
          type: array
      type: object
    runspec.TCPProbe:
      properties:
        Port:
          format: int64
          type: integer
      type: object
    runspec.Volume:
      properties:
        Directory:
          $ref: '#/components/schemas/runspec.Directory'
        Mount:
          type: string
        Name:
          type: string
        Scratch:
          $ref: '#/components/schemas/runspec.Scratch'
      type: object
    runspec.VolumeMount:
      properties:
        ExpandSubpath:
          type: boolean
        Populate:
          type: boolean
        ReadOnly:
          type: boolean
        Subpath:
          type: string
        Target:
          type: string
        Volume:
          type: string
      type: object
    runtime.PluginPrivilege:
      properties:
        description:
          type: string
        name:
          type: string
        value:
          items:
            type: string
          nullable: true
          type: array
      type: object
    runtime.PluginSpec:
      properties:
        disabled:
          type: boolean
        env:
          items:
            type: string
          nullable: true
          type: array
        name:
          type: string
        privileges:
          items:
            $ref: '#/components/schemas/runtime.PluginPrivilege'
          nullable: true
          type: array
        remote:
          type: string
      type: object
    schedspec.Affinity:
      properties:
        Apart:
          type: boolean
        Scope:
          type: string
        Services:
          items:
            type: string
          nullable: true
          type: array
        Weight:
          format: int64
          type: integer
      type: object
    schedspec.Budget:
      properties:
        MaxUnavailable:
          type: string
        MinAvailable:
          type: string
      type: object
    schedspec.NodeTerm:
      properties:
        Constraints:
          items:
            type: string
          nullable: true
          type: array
        Weight:
          format: int64
          type: integer
      type: object
    schedspec.Policy:
      properties:
        Affinity:
          items:
            $ref: '#/components/schemas/schedspec.Affinity'
          nullable: true
          type: array
        Disruption:
          $ref: '#/components/schemas/schedspec.Budget'
        NodeAffinity:
          items:
            $ref: '#/components/schemas/schedspec.NodeTerm'
          nullable: true
          type: array
        Ordered:
          type: boolean
        Partition:
          format: int64
          type: integer
        Priority:
          format: int64
          type: integer
        Recreate:
          type: boolean
        ReplaceAfter:
          description: Nanoseconds.
          format: int64
          type: integer
        Tolerations:
          items:
            $ref: '#/components/schemas/schedspec.Toleration'
          nullable: true
          type: array
        UpdatePercent:
          format: int64
          type: integer
        UpdateRetries:
          format: int64
          type: integer
      type: object
    schedspec.Taint:
      properties:
        Effect:
          type: string
        Key:
          type: string
        Value:
          type: string
      type: object
    schedspec.Toleration:
      properties:
        Effect:
          type: string
        Key:
          type: string
        Value:
          type: string
      type: object
    stackspec.Action:
      properties:
        Action:
          type: string
        Defaults:
          $ref: '#/components/schemas/quotaspec.Defaults'
        Kind:
          type: string
        Name:
          type: string
        New:
          $ref: '#/components/schemas/api.ServiceSpec'
        Nodes:
          items:
            type: string
          nullable: true
          type: array
        Old:
          $ref: '#/components/schemas/api.ServiceSpec'
        Pending:
          type: string
        Reason:
          type: string
      type: object
    stackspec.Clone:
      properties:
        Bytes:
          format: int64
          type: integer
        DataAt:
          format: date-time
          type: string
        Hosts:
          items:
            $ref: '#/components/schemas/stackspec.CloneHost'
          nullable: true
          type: array
        Message:
          type: string
        Operation:
          type: string
        Outbound:
          type: boolean
        OwnVariables:
          items:
            type: string
          nullable: true
          type: array
        Phase:
          type: string
        Source:
          type: string
        Temporary:
          type: boolean
        Volumes:
          format: int64
          type: integer
      type: object
    stackspec.CloneHost:
      properties:
        From:
          type: string
        To:
          type: string
      type: object
    stackspec.CloneRequest:
      properties:
        Backup:
          type: string
        Deploy:
          $ref: '#/components/schemas/stackspec.Deploy'
        Hosts:
          items:
            $ref: '#/components/schemas/stackspec.CloneHost'
          nullable: true
          type: array
        Login:
          type: string
        Plan:
          type: boolean
        SkipsJobs:
          type: boolean
        Source:
          type: string
      type: object
    stackspec.Commit:
      properties:
        Hash:
          type: string
        Modified:
          type: boolean
        Subject:
          type: string
      type: object
    stackspec.Deploy:
      properties:
        AllowIncompatible:
          type: boolean
        AllowSecondWriter:
          type: boolean
        Atomic:
          type: boolean
        BaseRevision:
          format: int64
          type: integer
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        FromStoredFiles:
          type: boolean
        Inputs:
          $ref: '#/components/schemas/stackspec.Inputs'
        KeepServices:
          type: boolean
        Message:
          type: string
        Plan:
          type: boolean
        ProjectPaths:
          items:
            $ref: '#/components/schemas/stackspec.ProjectPath'
          nullable: true
          type: array
        Prune:
          type: boolean
        Rehearse:
          type: boolean
        RerunJobs:
          type: boolean
        ResetReplicas:
          type: boolean
        Rollback:
          type: boolean
        RunOnce:
          items:
            type: string
          nullable: true
          type: array
        SkipJobs:
          type: boolean
        Spec:
          $ref: '#/components/schemas/stackspec.Spec'
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Unchanged:
          items:
            type: string
          nullable: true
          type: array
      type: object
    stackspec.ImageOffer:
      properties:
        ID:
          type: string
        Layers:
          items:
            type: string
          nullable: true
          type: array
        Name:
          type: string
        Stack:
          type: string
      type: object
    stackspec.ImageOfferResponse:
      properties:
        Image:
          $ref: '#/components/schemas/stackspec.UploadedImage'
        Layers:
          format: int64
          type: integer
      type: object
    stackspec.InputFile:
      properties:
        Data:
          format: byte
          nullable: true
          type: string
        Name:
          type: string
      type: object
    stackspec.InputMount:
      properties:
        Archive:
          type: string
        Exists:
          type: boolean
        IsDirectory:
          type: boolean
        IsEmpty:
          type: boolean
        Source:
          type: string
      type: object
    stackspec.InputValue:
      properties:
        Digest:
          type: string
        File:
          type: string
        Name:
          type: string
      type: object
    stackspec.Inputs:
      properties:
        Checkouts:
          items:
            type: string
          nullable: true
          type: array
        ComposeFiles:
          items:
            type: string
          nullable: true
          type: array
        Dir:
          type: string
        EnvFiles:
          items:
            type: string
          nullable: true
          type: array
        Files:
          items:
            $ref: '#/components/schemas/stackspec.InputFile'
          nullable: true
          type: array
        Mounts:
          items:
            $ref: '#/components/schemas/stackspec.InputMount'
          nullable: true
          type: array
        NeedsCheckout:
          type: boolean
        Profiles:
          items:
            type: string
          nullable: true
          type: array
        Rights:
          $ref: '#/components/schemas/access.Rights'
        Services:
          items:
            type: string
          nullable: true
          type: array
        Subdirectory:
          type: string
        Trusted:
          items:
            type: string
          nullable: true
          type: array
        Values:
          items:
            $ref: '#/components/schemas/stackspec.InputValue'
          nullable: true
          type: array
        Variables:
          items:
            $ref: '#/components/schemas/stackspec.Variable'
          nullable: true
          type: array
      type: object
    stackspec.OneOffRequest:
      properties:
        Args:
          items:
            type: string
          nullable: true
          type: array
        Dir:
          type: string
        Entrypoint:
          items:
            type: string
          nullable: true
          type: array
        Env:
          items:
            type: string
          nullable: true
          type: array
        OmitVolumesInUse:
          type: boolean
        Replica:
          format: int64
          type: integer
        Stdin:
          type: boolean
        TTY:
          type: boolean
        Undeployed:
          $ref: '#/components/schemas/stackspec.Undeployed'
        User:
          type: string
      type: object
    stackspec.OpenResult:
      properties:
        Plan:
          $ref: '#/components/schemas/stackspec.Plan'
        Secrets:
          items:
            type: string
          nullable: true
          type: array
        Variables:
          items:
            type: string
          nullable: true
          type: array
      type: object
    stackspec.Plan:
      properties:
        Actions:
          items:
            $ref: '#/components/schemas/stackspec.Action'
          nullable: true
          type: array
        Changed:
          type: boolean
        EmptyVolumes:
          items:
            type: string
          nullable: true
          type: array
        LeftOut:
          items:
            type: string
          nullable: true
          type: array
        Rehearsal:
          type: string
        Revision:
          format: int64
          type: integer
        RollbackTo:
          format: int64
          type: integer
        SkippedJobs:
          items:
            type: string
          nullable: true
          type: array
        Snapshots:
          items:
            type: string
          nullable: true
          type: array
        Stack:
          type: string
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    stackspec.Progress:
      properties:
        Converged:
          type: boolean
        Desired:
          format: int64
          type: integer
        DownBefore:
          type: boolean
        Failed:
          type: boolean
        ID:
          type: string
        Message:
          type: string
        Name:
          type: string
        Rollout:
          $ref: '#/components/schemas/rollout.Status'
        Running:
          format: int64
          type: integer
        Sleeping:
          type: boolean
        Stopped:
          type: boolean
        Verdict:
          $ref: '#/components/schemas/api.Verdict'
        WaitsForData:
          type: boolean
      type: object
    stackspec.ProjectPath:
      properties:
        HasFiles:
          type: boolean
        OnNode:
          type: boolean
        Relative:
          type: string
        Source:
          type: string
      type: object
    stackspec.Rehearsal:
      properties:
        Activity:
          type: string
        Author:
          type: string
        Clone:
          type: string
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        EndedAt:
          format: date-time
          type: string
        ID:
          type: string
        Logs:
          $ref: '#/components/schemas/stackspec.TaskLogs'
        Message:
          type: string
        Outage:
          description: Nanoseconds.
          format: int64
          type: integer
        Result:
          type: string
        Revision:
          format: int64
          type: integer
        Stack:
          type: string
        StartedAt:
          format: date-time
          type: string
        Steps:
          items:
            type: string
          nullable: true
          type: array
      type: object
    stackspec.Revision:
      properties:
        Author:
          type: string
        Changes:
          items:
            type: string
          nullable: true
          type: array
        Chart:
          type: string
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        CreatedAt:
          format: date-time
          type: string
        Current:
          type: boolean
        Message:
          type: string
        Number:
          format: int64
          type: integer
        Outcome:
          type: string
        Previous:
          type: boolean
        RollbackTo:
          format: int64
          type: integer
        Spec:
          $ref: '#/components/schemas/stackspec.Spec'
      type: object
    stackspec.Spec:
      properties:
        Claims:
          items:
            $ref: '#/components/schemas/volumespec.Claim'
          nullable: true
          type: array
        CloneJobs:
          items:
            $ref: '#/components/schemas/api.ServiceSpec'
          nullable: true
          type: array
        Configs:
          items:
            $ref: '#/components/schemas/swarm.ConfigSpec'
          nullable: true
          type: array
        ExternalVolumes:
          items:
            type: string
          nullable: true
          type: array
        GeneratedSecrets:
          items:
            type: string
          nullable: true
          type: array
        Networks:
          items:
            $ref: '#/components/schemas/network.CreateRequest'
          nullable: true
          type: array
        Quota:
          $ref: '#/components/schemas/quotaspec.Amounts'
        Rehearse:
          type: boolean
        Secrets:
          items:
            $ref: '#/components/schemas/swarm.SecretSpec'
          nullable: true
          type: array
        Services:
          items:
            $ref: '#/components/schemas/api.ServiceSpec'
          nullable: true
          type: array
      type: object
    stackspec.Stack:
      properties:
        Author:
          type: string
        Checkouts:
          items:
            type: string
          nullable: true
          type: array
        Clone:
          $ref: '#/components/schemas/stackspec.Clone'
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        Configs:
          items:
            type: string
          nullable: true
          type: array
        CreatedAt:
          format: date-time
          type: string
        FailureLogs:
          $ref: '#/components/schemas/stackspec.TaskLogs'
        GeneratedSecrets:
          items:
            type: string
          nullable: true
          type: array
        Message:
          type: string
        Name:
          type: string
        Networks:
          items:
            type: string
          nullable: true
          type: array
        Phase:
          type: string
        Removal:
          type: string
        Revision:
          format: int64
          type: integer
        Secrets:
          items:
            type: string
          nullable: true
          type: array
        Services:
          items:
            $ref: '#/components/schemas/stackspec.Progress'
          nullable: true
          type: array
        UpdatedAt:
          format: date-time
          type: string
        UsedBy:
          items:
            type: string
          nullable: true
          type: array
      type: object
    stackspec.StoredInputs:
      properties:
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        Drifted:
          items:
            type: string
          nullable: true
          type: array
        HasSource:
          type: boolean
        Inputs:
          $ref: '#/components/schemas/stackspec.Inputs'
        IsFromOthers:
          type: boolean
        Revision:
          format: int64
          type: integer
        Running:
          items:
            $ref: '#/components/schemas/swarm.ServiceSpec'
          nullable: true
          type: array
      type: object
    stackspec.TaskLogs:
      properties:
        Service:
          type: string
        TaskID:
          type: string
        Text:
          type: string
      type: object
    stackspec.Undeployed:
      properties:
        ProjectPaths:
          items:
            $ref: '#/components/schemas/stackspec.ProjectPath'
          nullable: true
          type: array
        Spec:
          $ref: '#/components/schemas/stackspec.Spec'
        Stack:
          type: string
      type: object
    stackspec.UploadedImage:
      properties:
        ID:
          type: string
        Name:
          type: string
      type: object
    stackspec.Variable:
      properties:
        File:
          type: string
        Former:
          items:
            type: string
          nullable: true
          type: array
        InFile:
          type: string
        Name:
          type: string
        Origin:
          type: string
        UpdatedAt:
          format: date-time
          type: string
        Value:
          type: string
      type: object
    stackspec.Volume:
      properties:
        Kept:
          type: string
        Name:
          type: string
      type: object
    swarm.AppArmorOpts:
      properties:
        Mode:
          type: string
      type: object
    swarm.ConfigReference:
      properties:
        ConfigID:
          type: string
        ConfigName:
          type: string
        File:
          $ref: '#/components/schemas/swarm.ConfigReferenceFileTarget'
        Runtime:
          $ref: '#/components/schemas/swarm.ConfigReferenceRuntimeTarget'
      type: object
    swarm.ConfigReferenceFileTarget:
      properties:
        GID:
          type: string
        Mode:
          format: int64
          type: integer
        Name:
          type: string
        UID:
          type: string
      type: object
    swarm.ConfigReferenceRuntimeTarget:
      type: object
    swarm.ConfigSpec:
      properties:
        Data:
          format: byte
          nullable: true
          type: string
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Name:
          type: string
        Templating:
          $ref: '#/components/schemas/swarm.Driver'
      type: object
    swarm.ContainerSpec:
      properties:
        Args:
          items:
            type: string
          nullable: true
          type: array
        CapabilityAdd:
          items:
            type: string
          nullable: true
          type: array
        CapabilityDrop:
          items:
            type: string
          nullable: true
          type: array
        Command:
          items:
            type: string
          nullable: true
          type: array
        Configs:
          items:
            $ref: '#/components/schemas/swarm.ConfigReference'
          nullable: true
          type: array
        DNSConfig:
          $ref: '#/components/schemas/swarm.DNSConfig'
        Dir:
          type: string
        Env:
          items:
            type: string
          nullable: true
          type: array
        Groups:
          items:
            type: string
          nullable: true
          type: array
        Healthcheck:
          $ref: '#/components/schemas/v1.HealthcheckConfig'
        Hostname:
          type: string
        Hosts:
          items:
            type: string
          nullable: true
          type: array
        Image:
          type: string
        Init:
          type: boolean
        Isolation:
          type: string
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Mounts:
          items:
            $ref: '#/components/schemas/mount.Mount'
          nullable: true
          type: array
        OomScoreAdj:
          format: int64
          type: integer
        OpenStdin:
          type: boolean
        Privileges:
          $ref: '#/components/schemas/swarm.Privileges'
        ReadOnly:
          type: boolean
        Secrets:
          items:
            $ref: '#/components/schemas/swarm.SecretReference'
          nullable: true
          type: array
        StopGracePeriod:
          description: Nanoseconds.
          format: int64
          type: integer
        StopSignal:
          type: string
        Sysctls:
          additionalProperties:
            type: string
          nullable: true
          type: object
        TTY:
          type: boolean
        Ulimits:
          items:
            $ref: '#/components/schemas/go-units.Ulimit'
          nullable: true
          type: array
        User:
          type: string
      type: object
    swarm.CredentialSpec:
      nullable: true
      properties:
        Config:
          type: string
        File:
          type: string
        Registry:
          type: string
      type: object
    swarm.DNSConfig:
      properties:
        Nameservers:
          items:
            type: string
          nullable: true
          type: array
        Options:
          items:
            type: string
          nullable: true
          type: array
        Search:
          items:
            type: string
          nullable: true
          type: array
      type: object
    swarm.DiscreteGenericResource:
      properties:
        Kind:
          type: string
        Value:
          format: int64
          type: integer
      type: object
    swarm.Driver:
      properties:
        Name:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
      type: object
    swarm.EndpointSpec:
      properties:
        Mode:
          type: string
        Ports:
          items:
            $ref: '#/components/schemas/swarm.PortConfig'
          nullable: true
          type: array
      type: object
    swarm.GenericResource:
      properties:
        DiscreteResourceSpec:
          $ref: '#/components/schemas/swarm.DiscreteGenericResource'
        NamedResourceSpec:
          $ref: '#/components/schemas/swarm.NamedGenericResource'
      type: object
    swarm.GlobalJob:
      type: object
    swarm.GlobalService:
      type: object
    swarm.Limit:
      properties:
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
        Pids:
          format: int64
          type: integer
      type: object
    swarm.NamedGenericResource:
      properties:
        Kind:
          type: string
        Value:
          type: string
      type: object
    swarm.NetworkAttachmentConfig:
      properties:
        Aliases:
          items:
            type: string
          nullable: true
          type: array
        DriverOpts:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Target:
          type: string
      type: object
    swarm.NetworkAttachmentSpec:
      properties:
        ContainerID:
          type: string
      type: object
    swarm.Placement:
      properties:
        Constraints:
          items:
            type: string
          nullable: true
          type: array
        MaxReplicas:
          format: int64
          type: integer
        Platforms:
          items:
            $ref: '#/components/schemas/swarm.Platform'
          nullable: true
          type: array
        Preferences:
          items:
            $ref: '#/components/schemas/swarm.PlacementPreference'
          nullable: true
          type: array
      type: object
    swarm.PlacementPreference:
      properties:
        Spread:
          $ref: '#/components/schemas/swarm.SpreadOver'
      type: object
    swarm.Platform:
      properties:
        Architecture:
          type: string
        OS:
          type: string
      type: object
    swarm.PortConfig:
      properties:
        Name:
          type: string
        Protocol:
          type: string
        PublishMode:
          type: string
        PublishedPort:
          format: int64
          type: integer
        TargetPort:
          format: int64
          type: integer
      type: object
    swarm.Privileges:
      properties:
        AppArmor:
          $ref: '#/components/schemas/swarm.AppArmorOpts'
        CredentialSpec:
          $ref: '#/components/schemas/swarm.CredentialSpec'
        NoNewPrivileges:
          type: boolean
        SELinuxContext:
          $ref: '#/components/schemas/swarm.SELinuxContext'
        Seccomp:
          $ref: '#/components/schemas/swarm.SeccompOpts'
      type: object
    swarm.ReplicatedJob:
      properties:
        MaxConcurrent:
          format: int64
          type: integer
        TotalCompletions:
          format: int64
          type: integer
      type: object
    swarm.ReplicatedService:
      properties:
        Replicas:
          format: int64
          type: integer
      type: object
    swarm.ResourceRequirements:
      properties:
        Limits:
          $ref: '#/components/schemas/swarm.Limit'
        Reservations:
          $ref: '#/components/schemas/swarm.Resources'
      type: object
    swarm.Resources:
      properties:
        GenericResources:
          items:
            $ref: '#/components/schemas/swarm.GenericResource'
          nullable: true
          type: array
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
      type: object
    swarm.RestartPolicy:
      properties:
        Condition:
          type: string
        Delay:
          description: Nanoseconds.
          format: int64
          type: integer
        MaxAttempts:
          format: int64
          type: integer
        Window:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    swarm.SELinuxContext:
      nullable: true
      properties:
        Disable:
          type: boolean
        Level:
          type: string
        Role:
          type: string
        Type:
          type: string
        User:
          type: string
      type: object
    swarm.SeccompOpts:
      properties:
        Mode:
          type: string
        Profile:
          format: byte
          nullable: true
          type: string
      type: object
    swarm.SecretReference:
      properties:
        File:
          $ref: '#/components/schemas/swarm.SecretReferenceFileTarget'
        SecretID:
          type: string
        SecretName:
          type: string
      type: object
    swarm.SecretReferenceFileTarget:
      nullable: true
      properties:
        GID:
          type: string
        Mode:
          format: int64
          type: integer
        Name:
          type: string
        UID:
          type: string
      type: object
    swarm.SecretSpec:
      properties:
        Data:
          format: byte
          nullable: true
          type: string
        Driver:
          $ref: '#/components/schemas/swarm.Driver'
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Name:
          type: string
        Templating:
          $ref: '#/components/schemas/swarm.Driver'
      type: object
    swarm.ServiceMode:
      properties:
        Global:
          $ref: '#/components/schemas/swarm.GlobalService'
        GlobalJob:
          $ref: '#/components/schemas/swarm.GlobalJob'
        Replicated:
          $ref: '#/components/schemas/swarm.ReplicatedService'
        ReplicatedJob:
          $ref: '#/components/schemas/swarm.ReplicatedJob'
      type: object
    swarm.ServiceSpec:
      properties:
        EndpointSpec:
          $ref: '#/components/schemas/swarm.EndpointSpec'
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Mode:
          $ref: '#/components/schemas/swarm.ServiceMode'
        Name:
          type: string
        Networks:
          items:
            $ref: '#/components/schemas/swarm.NetworkAttachmentConfig'
          nullable: true
          type: array
        RollbackConfig:
          $ref: '#/components/schemas/swarm.UpdateConfig'
        TaskTemplate:
          $ref: '#/components/schemas/swarm.TaskSpec'
        UpdateConfig:
          $ref: '#/components/schemas/swarm.UpdateConfig'
      type: object
    swarm.ServiceUpdateResponse:
      properties:
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    swarm.SpreadOver:
      nullable: true
      properties:
        SpreadDescriptor:
          type: string
      type: object
    swarm.TaskSpec:
      properties:
        ContainerSpec:
          $ref: '#/components/schemas/swarm.ContainerSpec'
        ForceUpdate:
          format: int64
          type: integer
        LogDriver:
          $ref: '#/components/schemas/swarm.Driver'
        NetworkAttachmentSpec:
          $ref: '#/components/schemas/swarm.NetworkAttachmentSpec'
        Networks:
          items:
            $ref: '#/components/schemas/swarm.NetworkAttachmentConfig'
          nullable: true
          type: array
        Placement:
          $ref: '#/components/schemas/swarm.Placement'
        PluginSpec:
          $ref: '#/components/schemas/runtime.PluginSpec'
        Resources:
          $ref: '#/components/schemas/swarm.ResourceRequirements'
        RestartPolicy:
          $ref: '#/components/schemas/swarm.RestartPolicy'
        Runtime:
          type: string
      type: object
    swarm.UpdateConfig:
      properties:
        Delay:
          description: Nanoseconds.
          format: int64
          type: integer
        FailureAction:
          type: string
        MaxFailureRatio:
          type: number
        Monitor:
          description: Nanoseconds.
          format: int64
          type: integer
        Order:
          type: string
        Parallelism:
          format: int64
          type: integer
      type: object
    swarm.UpdateStatus:
      nullable: true
      properties:
        CompletedAt:
          format: date-time
          type: string
        Message:
          type: string
        StartedAt:
          format: date-time
          type: string
        State:
          type: string
      type: object
    tasklog.Deleted:
      properties:
        Found:
          type: boolean
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    timeline.Entry:
      properties:
        At:
          format: date-time
          type: string
        Author:
          type: string
        Commit:
          $ref: '#/components/schemas/stackspec.Commit'
        Details:
          items:
            type: string
          nullable: true
          type: array
        End:
          format: date-time
          type: string
        Kind:
          type: string
        Ongoing:
          type: boolean
        Revision:
          format: int64
          type: integer
        Service:
          type: string
        Severity:
          type: string
        Stack:
          type: string
        Text:
          type: string
      type: object
    timeline.Gap:
      properties:
        Before:
          format: date-time
          type: string
        Reason:
          type: string
      type: object
    timeline.Timeline:
      properties:
        Entries:
          items:
            $ref: '#/components/schemas/timeline.Entry'
          nullable: true
          type: array
        Gaps:
          items:
            $ref: '#/components/schemas/timeline.Gap'
          nullable: true
          type: array
      type: object
    usage.Amount:
      properties:
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
      type: object
    usage.Disk:
      properties:
        free:
          format: int64
          type: integer
        path:
          type: string
        total:
          format: int64
          type: integer
      type: object
    usage.FailurePeriod:
      properties:
        Failures:
          format: int64
          type: integer
        Requests:
          format: int64
          type: integer
        Since:
          format: date-time
          type: string
        Until:
          format: date-time
          type: string
      type: object
    usage.Figures:
      properties:
        Missing:
          items:
            $ref: '#/components/schemas/usage.MissingNode'
          nullable: true
          type: array
        Nodes:
          items:
            $ref: '#/components/schemas/usage.NodeFigures'
          nullable: true
          type: array
        Points:
          items:
            $ref: '#/components/schemas/usage.Point'
          nullable: true
          type: array
        Routes:
          items:
            $ref: '#/components/schemas/usage.RouteFigures'
          nullable: true
          type: array
        Services:
          items:
            $ref: '#/components/schemas/usage.ServiceFigures'
          nullable: true
          type: array
        Since:
          format: date-time
          type: string
        Step:
          description: Nanoseconds.
          format: int64
          type: integer
        Until:
          format: date-time
          type: string
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    usage.History:
      properties:
        Missing:
          items:
            $ref: '#/components/schemas/usage.MissingNode'
          nullable: true
          type: array
        Series:
          items:
            $ref: '#/components/schemas/usage.Series'
          nullable: true
          type: array
      type: object
    usage.Host:
      properties:
        bootID:
          type: string
        cpus:
          format: int64
          type: integer
        disks:
          items:
            $ref: '#/components/schemas/usage.Disk'
          nullable: true
          type: array
        memoryAvailable:
          format: int64
          type: integer
        memoryTotal:
          format: int64
          type: integer
        nanoCPUs:
          format: int64
          type: integer
      type: object
    usage.HostFigures:
      properties:
        Capacity:
          $ref: '#/components/schemas/usage.Amount'
        DiskTotal:
          format: int64
          type: integer
        DiskUsed:
          format: int64
          type: integer
        Mean:
          $ref: '#/components/schemas/usage.Amount'
        Peak:
          $ref: '#/components/schemas/usage.Amount'
      type: object
    usage.LoggedRequest:
      properties:
        Host:
          type: string
        ID:
          type: string
        Latency:
          description: Nanoseconds.
          format: int64
          type: integer
        Method:
          type: string
        Node:
          type: string
        Omitted:
          format: int64
          type: integer
        Path:
          type: string
        Reason:
          type: string
        Route:
          type: string
        Service:
          type: string
        ServiceID:
          type: string
        Status:
          format: int64
          type: integer
        TaskID:
          type: string
        Time:
          format: date-time
          type: string
      type: object
    usage.MissingNode:
      properties:
        Error:
          type: string
        ID:
          type: string
        Name:
          type: string
      type: object
    usage.NodeFigures:
      properties:
        Host:
          $ref: '#/components/schemas/usage.HostFigures'
        ID:
          type: string
        Name:
          type: string
        Tasks:
          $ref: '#/components/schemas/usage.TaskFigures'
      type: object
    usage.NodeSpace:
      properties:
        Error:
          type: string
        ID:
          type: string
        Name:
          type: string
        Space:
          $ref: '#/components/schemas/usage.Space'
      type: object
    usage.NodeUsage:
      properties:
        Capacity:
          $ref: '#/components/schemas/usage.Amount'
        Error:
          type: string
        Host:
          $ref: '#/components/schemas/usage.Host'
        ID:
          type: string
        Limits:
          $ref: '#/components/schemas/usage.Amount'
        Name:
          type: string
        Reserved:
          $ref: '#/components/schemas/usage.Amount'
        Sampled:
          format: int64
          type: integer
        Tasks:
          format: int64
          type: integer
        Used:
          $ref: '#/components/schemas/usage.Amount'
      type: object
    usage.Point:
      properties:
        Host:
          $ref: '#/components/schemas/usage.HostFigures'
        Requests:
          $ref: '#/components/schemas/usage.RequestFigures'
        Tasks:
          $ref: '#/components/schemas/usage.TaskFigures'
        Time:
          format: date-time
          type: string
      type: object
    usage.RequestFigures:
      properties:
        Count:
          format: int64
          type: integer
        Failures:
          format: int64
          type: integer
        Held:
          format: int64
          type: integer
        P50:
          description: Nanoseconds.
          format: int64
          type: integer
        P95:
          description: Nanoseconds.
          format: int64
          type: integer
        P99:
          description: Nanoseconds.
          format: int64
          type: integer
        PerSecond:
          type: number
      type: object
    usage.RequestLog:
      properties:
        KeptSince:
          format: date-time
          type: string
        Missing:
          items:
            $ref: '#/components/schemas/usage.MissingNode'
          nullable: true
          type: array
        Requests:
          items:
            $ref: '#/components/schemas/usage.LoggedRequest'
          nullable: true
          type: array
        Truncated:
          type: boolean
        Warnings:
          items:
            type: string
          nullable: true
          type: array
      type: object
    usage.RequestRate:
      properties:
        ErrorPercent:
          type: number
        InFlight:
          format: int64
          type: integer
        P95:
          description: Nanoseconds.
          format: int64
          type: integer
        PerSecond:
          type: number
      type: object
    usage.RevisionRate:
      properties:
        ErrorPercent:
          type: number
        InFlight:
          format: int64
          type: integer
        P95:
          description: Nanoseconds.
          format: int64
          type: integer
        PerSecond:
          type: number
        Revision:
          format: int64
          type: integer
      type: object
    usage.RouteFigures:
      properties:
        Failing:
          items:
            $ref: '#/components/schemas/usage.FailurePeriod'
          nullable: true
          type: array
        Removed:
          type: boolean
        Requests:
          $ref: '#/components/schemas/usage.RequestFigures'
        Route:
          type: string
        Service:
          type: string
        ServiceID:
          type: string
      type: object
    usage.Sample:
      properties:
        MemoryBytes:
          format: int64
          type: integer
        NanoCPUs:
          format: int64
          type: integer
        Time:
          format: date-time
          type: string
      type: object
    usage.Series:
      properties:
        NodeID:
          type: string
        Samples:
          items:
            $ref: '#/components/schemas/usage.Sample'
          nullable: true
          type: array
        ServiceID:
          type: string
        Slot:
          format: int64
          type: integer
        TaskID:
          type: string
      type: object
    usage.ServiceFigures:
      properties:
        ID:
          type: string
        Limit:
          $ref: '#/components/schemas/usage.Amount'
        Mean:
          $ref: '#/components/schemas/usage.Amount'
        Name:
          type: string
        Peak:
          $ref: '#/components/schemas/usage.Amount'
        PeakAt:
          format: date-time
          type: string
        Requests:
          $ref: '#/components/schemas/usage.RequestFigures'
        Reservation:
          $ref: '#/components/schemas/usage.Amount'
      type: object
    usage.ServiceUsage:
      properties:
        ID:
          type: string
        Limit:
          $ref: '#/components/schemas/usage.Amount'
        Mean:
          $ref: '#/components/schemas/usage.Amount'
        Missing:
          items:
            $ref: '#/components/schemas/usage.MissingNode'
          nullable: true
          type: array
        Name:
          type: string
        Observed:
          description: Nanoseconds.
          format: int64
          type: integer
        Requests:
          $ref: '#/components/schemas/usage.RequestRate'
        Reservation:
          $ref: '#/components/schemas/usage.Amount'
        Revisions:
          items:
            $ref: '#/components/schemas/usage.RevisionRate'
          nullable: true
          type: array
        Suggested:
          $ref: '#/components/schemas/usage.Amount'
        Tasks:
          items:
            $ref: '#/components/schemas/usage.TaskUsage'
          nullable: true
          type: array
      type: object
    usage.Space:
      properties:
        BuildCache:
          format: int64
          type: integer
        Containers:
          format: int64
          type: integer
        Disks:
          items:
            $ref: '#/components/schemas/usage.Disk'
          nullable: true
          type: array
        ForeignBuildCache:
          format: int64
          type: integer
        ForeignImages:
          format: int64
          type: integer
        ImagesInUse:
          format: int64
          type: integer
        ImagesKept:
          format: int64
          type: integer
        ImagesReclaimable:
          format: int64
          type: integer
        Other:
          format: int64
          type: integer
        SavedLogs:
          format: int64
          type: integer
        State:
          format: int64
          type: integer
        Volumes:
          format: int64
          type: integer
      type: object
    usage.TaskFigures:
      properties:
        Mean:
          $ref: '#/components/schemas/usage.Amount'
        Peak:
          $ref: '#/components/schemas/usage.Amount'
        Replicas:
          type: number
      type: object
    usage.TaskUsage:
      properties:
        ID:
          type: string
        Limit:
          $ref: '#/components/schemas/usage.Amount'
        Name:
          type: string
        Node:
          type: string
        NodeID:
          type: string
        Reservation:
          $ref: '#/components/schemas/usage.Amount'
        Used:
          $ref: '#/components/schemas/usage.Amount'
      type: object
    v1.HealthcheckConfig:
      properties:
        Interval:
          description: Nanoseconds.
          format: int64
          type: integer
        Retries:
          format: int64
          type: integer
        StartInterval:
          description: Nanoseconds.
          format: int64
          type: integer
        StartPeriod:
          description: Nanoseconds.
          format: int64
          type: integer
        Test:
          items:
            type: string
          nullable: true
          type: array
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    volumespec.AnonymousData:
      properties:
        Directory:
          type: string
        Target:
          type: string
      type: object
    volumespec.AttachmentStatus:
      properties:
        Error:
          type: string
        Node:
          type: string
        NodeID:
          type: string
        State:
          type: string
      type: object
    volumespec.Backup:
      properties:
        Allocated:
          format: int64
          type: integer
        Bytes:
          format: int64
          type: integer
        Check:
          type: string
        Cluster:
          type: string
        DataID:
          type: string
        Diverged:
          type: boolean
        Earlier:
          type: boolean
        Generation:
          format: int64
          type: integer
        ID:
          type: string
        Incomplete:
          type: boolean
        Live:
          type: boolean
        ScheduleID:
          type: string
        Scheduled:
          type: boolean
        SetSize:
          format: int64
          type: integer
        TakenAt:
          format: date-time
          type: string
        Unreadable:
          type: boolean
        Volume:
          type: string
      type: object
    volumespec.BackupPolicy:
      properties:
        Keep:
          format: int64
          type: integer
        KeepDaily:
          format: int64
          type: integer
        KeepWeekly:
          format: int64
          type: integer
        Schedule:
          type: string
        TimeZone:
          type: string
        To:
          type: string
        Verify:
          description: Nanoseconds.
          format: int64
          type: integer
        VerifyCommand:
          items:
            type: string
          nullable: true
          type: array
        VerifyStart:
          type: boolean
      type: object
    volumespec.BackupProblem:
      properties:
        Kind:
          type: string
        Message:
          type: string
        Object:
          type: string
        Repository:
          type: string
      type: object
    volumespec.BackupSchedule:
      properties:
        Keep:
          format: int64
          type: integer
        KeepDaily:
          format: int64
          type: integer
        KeepWeekly:
          format: int64
          type: integer
        Schedule:
          type: string
        TimeZone:
          type: string
        Verify:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    volumespec.BackupSetup:
      properties:
        AllowLocal:
          type: boolean
        Credentials:
          type: string
        Init:
          type: boolean
        Password:
          format: byte
          nullable: true
          type: string
        URL:
          type: string
      type: object
    volumespec.BackupSetupResult:
      properties:
        Nodes:
          $ref: '#/components/schemas/volumespec.TestedNodes'
        Repository:
          $ref: '#/components/schemas/volumespec.Repository'
        Updated:
          items:
            type: string
          nullable: true
          type: array
      type: object
    volumespec.BackupStatus:
      properties:
        CheckedAt:
          format: date-time
          type: string
        Damaged:
          type: boolean
        DueAt:
          format: date-time
          type: string
        Error:
          type: string
        FailedAt:
          format: date-time
          type: string
        Last:
          $ref: '#/components/schemas/volumespec.Backup'
        Missed:
          type: boolean
        Verified:
          $ref: '#/components/schemas/volumespec.Backup'
        VerifyError:
          type: string
      type: object
    volumespec.Claim:
      properties:
        Access:
          type: string
        Availability:
          type: string
        Backup:
          $ref: '#/components/schemas/volumespec.BackupPolicy'
        Class:
          type: string
        Failover:
          $ref: '#/components/schemas/volumespec.Failover'
        Group:
          type: string
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Name:
          type: string
        OnDelete:
          type: string
        OnNodeLoss:
          type: string
        OnScaleDown:
          type: string
        Owner:
          type: string
        Per:
          type: string
        Quiesce:
          $ref: '#/components/schemas/volumespec.Quiesce'
        Size:
          format: int64
          type: integer
        Snapshots:
          $ref: '#/components/schemas/volumespec.Schedule'
        Standby:
          $ref: '#/components/schemas/volumespec.Standby'
        Topology:
          $ref: '#/components/schemas/volumespec.Topology'
      type: object
    volumespec.ClaimStatus:
      properties:
        Access:
          type: string
        Availability:
          type: string
        Backup:
          $ref: '#/components/schemas/volumespec.BackupPolicy'
        Class:
          type: string
        CreatedAt:
          format: date-time
          type: string
        Failover:
          $ref: '#/components/schemas/volumespec.Failover'
        Group:
          type: string
        ID:
          type: string
        Labels:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Name:
          type: string
        OnDelete:
          type: string
        OnNodeLoss:
          type: string
        OnScaleDown:
          type: string
        Owner:
          type: string
        Per:
          type: string
        Quiesce:
          $ref: '#/components/schemas/volumespec.Quiesce'
        Services:
          items:
            type: string
          nullable: true
          type: array
        Size:
          format: int64
          type: integer
        Snapshots:
          $ref: '#/components/schemas/volumespec.Schedule'
        Standby:
          $ref: '#/components/schemas/volumespec.Standby'
        Topology:
          $ref: '#/components/schemas/volumespec.Topology'
        UpdatedAt:
          format: date-time
          type: string
        Version:
          format: int64
          type: integer
        Volumes:
          items:
            $ref: '#/components/schemas/volumespec.Volume'
          nullable: true
          type: array
      type: object
    volumespec.Class:
      properties:
        Constraints:
          items:
            type: string
          nullable: true
          type: array
        Default:
          type: boolean
        Driver:
          type: string
        FSType:
          type: string
        Fence:
          type: string
        MountOptions:
          items:
            type: string
          nullable: true
          type: array
        Name:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Path:
          type: string
        Plugin:
          type: string
        Reclaim:
          type: string
        Secret:
          type: string
        Server:
          type: string
        SnapshotClass:
          type: string
        TrashTime:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    volumespec.Clone:
      properties:
        Claim:
          $ref: '#/components/schemas/volumespec.Claim'
        Node:
          type: string
        Snapshot:
          type: string
      type: object
    volumespec.CreateSnapshot:
      properties:
        Name:
          type: string
        With:
          items:
            type: string
          nullable: true
          type: array
      type: object
    volumespec.Disk:
      properties:
        Capacity:
          format: int64
          type: integer
        Context:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Handle:
          type: string
        Topology:
          items:
            additionalProperties:
              type: string
            nullable: true
            type: object
          nullable: true
          type: array
      type: object
    volumespec.DiskStatus:
      properties:
        Attachments:
          items:
            $ref: '#/components/schemas/volumespec.AttachmentStatus'
          nullable: true
          type: array
        Capacity:
          format: int64
          type: integer
        Context:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Handle:
          type: string
        Phase:
          type: string
        ResizeError:
          type: string
        Resizing:
          type: boolean
        Topology:
          items:
            additionalProperties:
              type: string
            nullable: true
            type: object
          nullable: true
          type: array
        Volume:
          type: string
      type: object
    volumespec.Failover:
      properties:
        After:
          description: Nanoseconds.
          format: int64
          type: integer
        MaxLoss:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    volumespec.FailoverRecord:
      properties:
        At:
          format: date-time
          type: string
        Fence:
          type: string
        From:
          type: string
        LostFrom:
          format: date-time
          type: string
        LostTo:
          format: date-time
          type: string
        To:
          type: string
      type: object
    volumespec.File:
      properties:
        GID:
          format: int64
          type: integer
        ModTime:
          format: date-time
          type: string
        Mode:
          format: int64
          type: integer
        Path:
          type: string
        Size:
          format: int64
          type: integer
        UID:
          format: int64
          type: integer
      type: object
    volumespec.FileList:
      properties:
        Files:
          items:
            $ref: '#/components/schemas/volumespec.File'
          nullable: true
          type: array
        Source:
          type: string
        TakenAt:
          format: date-time
          type: string
        Truncated:
          type: boolean
      type: object
    volumespec.Files:
      properties:
        Backup:
          type: string
        From:
          type: string
        Path:
          type: string
        Repository:
          $ref: '#/components/schemas/volumespec.Repository'
        Snapshot:
          type: string
      type: object
    volumespec.ListBackups:
      properties:
        Node:
          type: string
        Repository:
          $ref: '#/components/schemas/volumespec.Repository'
      type: object
    volumespec.Location:
      properties:
        Driver:
          type: string
        EngineName:
          type: string
        External:
          type: boolean
        ID:
          type: string
        Identity:
          type: string
        NodeID:
          type: string
        Options:
          additionalProperties:
            type: string
          nullable: true
          type: object
        Path:
          type: string
        Plugin:
          type: string
        Server:
          type: string
        Size:
          format: int64
          type: integer
      type: object
    volumespec.Move:
      properties:
        Class:
          type: string
        Node:
          type: string
        Size:
          format: int64
          type: integer
      type: object
    volumespec.Operation:
      properties:
        Check:
          type: string
        CreatedAt:
          format: date-time
          type: string
        Done:
          type: boolean
        Downtime:
          description: Nanoseconds.
          format: int64
          type: integer
        Error:
          type: string
        ID:
          type: string
        Progress:
          $ref: '#/components/schemas/volumespec.Progress'
        RestoreTime:
          description: Nanoseconds.
          format: int64
          type: integer
        Result:
          type: string
        Step:
          type: string
        Type:
          type: string
        Volumes:
          items:
            type: string
          nullable: true
          type: array
        Warning:
          type: string
      type: object
    volumespec.Progress:
      properties:
        Bytes:
          format: int64
          type: integer
        Total:
          format: int64
          type: integer
      type: object
    volumespec.Quiesce:
      properties:
        PauseTimeout:
          description: Nanoseconds.
          format: int64
          type: integer
        Post:
          items:
            type: string
          nullable: true
          type: array
        Pre:
          items:
            type: string
          nullable: true
          type: array
        Timeout:
          description: Nanoseconds.
          format: int64
          type: integer
      type: object
    volumespec.Rebind:
      properties:
        Empty:
          type: boolean
        Keep:
          type: boolean
        NodeOff:
          type: boolean
        Slot:
          type: string
        To:
          type: string
      type: object
    volumespec.Rebuild:
      properties:
        AdvertiseAddr:
          type: string
        Backup:
          type: string
        Cluster:
          type: string
        Credentials:
          type: string
        Key:
          type: string
        ListenAddr:
          type: string
        Password:
          type: string
        PasswordBase64:
          type: string
        Trial:
          type: boolean
        URL:
          type: string
      type: object
    volumespec.Recovery:
      properties:
        Cluster:
          type: string
        Credentials:
          type: string
        Password:
          format: byte
          nullable: true
          type: string
        URL:
          type: string
      type: object
    volumespec.Register:
      properties:
        Class:
          type: string
        Disk:
          $ref: '#/components/schemas/volumespec.Disk'
        Name:
          type: string
        Node:
          type: string
        Path:
          type: string
        Size:
          format: int64
          type: integer
      type: object
    volumespec.Repository:
      properties:
        CredentialsSecret:
          type: string
        Init:
          type: boolean
        Name:
          type: string
        PasswordSecret:
          type: string
        URL:
          type: string
      type: object
    volumespec.RepositoryStatus:
      properties:
        AllowLocal:
          type: boolean
        Backups:
          $ref: '#/components/schemas/volumespec.BackupStatus'
        Claims:
          items:
            type: string
          nullable: true
          type: array
        Cluster:
          $ref: '#/components/schemas/volumespec.BackupSchedule'
        CredentialsSecret:
          type: string
        Init:
          type: boolean
        Name:
          type: string
        PasswordSecret:
          type: string
        Problems:
          items:
            $ref: '#/components/schemas/volumespec.BackupProblem'
          nullable: true
          type: array
        URL:
          type: string
        Volumes:
          items:
            type: string
          nullable: true
          type: array
      type: object
    volumespec.Resize:
      properties:
        Size:
          format: int64
          type: integer
      type: object
    volumespec.Restore:
      properties:
        Backup:
          type: string
        From:
          type: string
        Node:
          type: string
        Only:
          type: boolean
        Repository:
          $ref: '#/components/schemas/volumespec.Repository'
        Snapshot:
          type: string
      type: object
    volumespec.Schedule:
      properties:
        Every:
          description: Nanoseconds.
          format: int64
          type: integer
        Keep:
          format: int64
          type: integer
        KeepDaily:
          format: int64
          type: integer
      type: object
    volumespec.Settings:
      properties:
        AcceptNoBackup:
          items:
            type: string
          nullable: true
          type: array
        OnNodeLoss:
          type: string
      type: object
    volumespec.Snapshot:
      properties:
        Bytes:
          format: int64
          type: integer
        ID:
          type: string
        Name:
          type: string
        Node:
          type: string
        Scheduled:
          type: boolean
        TakenAt:
          format: date-time
          type: string
        Volume:
          type: string
        VolumeID:
          type: string
      type: object
    volumespec.Standby:
      properties:
        Every:
          description: Nanoseconds.
          format: int64
          type: integer
        Node:
          type: string
      type: object
    volumespec.StoredRepository:
      properties:
        AllowLocal:
          type: boolean
        Cluster:
          $ref: '#/components/schemas/volumespec.BackupSchedule'
        CredentialsSecret:
          type: string
        Init:
          type: boolean
        Name:
          type: string
        PasswordSecret:
          type: string
        URL:
          type: string
      type: object
    volumespec.TestedNodes:
      properties:
        Passed:
          items:
            type: string
          nullable: true
          type: array
        Skipped:
          items:
            type: string
          nullable: true
          type: array
      type: object
    volumespec.Topology:
      properties:
        Preferred:
          items:
            additionalProperties:
              type: string
            nullable: true
            type: object
          nullable: true
          type: array
        Requisite:
          items:
            additionalProperties:
              type: string
            nullable: true
            type: object
          nullable: true
          type: array
      type: object
    volumespec.Undelete:
      properties:
        As:
          type: string
      type: object
    volumespec.Verify:
      properties:
        Backup:
          type: string
        Repository:
          $ref: '#/components/schemas/volumespec.Repository'
        Start:
          type: boolean
      type: object
    volumespec.Volume:
      properties:
        Available:
          type: boolean
        AwaitedNodes:
          items:
            type: string
          nullable: true
          type: array
        BackupAt:
          format: date-time
          type: string
        BackupOff:
          type: boolean
        BackupPostponedUntil:
          format: date-time
          type: string
        BackupTo:
          type: string
        Backups:
          $ref: '#/components/schemas/volumespec.BackupStatus'
        Claimed:
          type: boolean
        Class:
          type: string
        CreatedAt:
          format: date-time
          type: string
        DeleteAt:
          format: date-time
          type: string
        Disk:
          $ref: '#/components/schemas/volumespec.DiskStatus'
        FailoverReady:
          type: boolean
        ID:
          type: string
        IdleSince:
          format: date-time
          type: string
        LastFailover:
          $ref: '#/components/schemas/volumespec.FailoverRecord'
        Location:
          $ref: '#/components/schemas/volumespec.Location'
        Message:
          type: string
        Name:
          type: string
        Node:
          type: string
        Operation:
          type: string
        Phase:
          type: string
        Ref:
          type: string
        Replica:
          type: string
        Services:
          items:
            type: string
          nullable: true
          type: array
        Slots:
          items:
            type: string
          nullable: true
          type: array
        SnapshotAt:
          format: date-time
          type: string
        StandbyAt:
          format: date-time
          type: string
        StandbyNode:
          type: string
        Tasks:
          items:
            type: string
          nullable: true
          type: array
        Used:
          format: int64
          type: integer
      type: object
info:
  description: Extensions to the Docker Engine API, served on /run/shoal/shoal.sock
    and on 2377/tcp with a client certificate. Requests must not contain unknown fields.
    Later versions may add fields to responses.
  title: shoal API
  version: "1"
openapi: 3.0.3
paths:
  /shoal/v1/attachments:
    get:
      operationId: AttachmentList
      parameters:
        - description: Consider only attachments of the node with this ID.
          in: query
          name: node
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Attachment'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List overlay addresses of standalone containers
      tags:
        - attachments
      x-roles:
        - local
        - client
        - manager
      x-verb: list
    post:
      operationId: AttachmentCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.AttachRequest'
        required: true
      responses:
        "201":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Attachment'
          description: Created
        default:
          $ref: '#/components/responses/Error'
      summary: Allocate an overlay address
      tags:
        - attachments
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/attachments/{id}:
    delete:
      operationId: AttachmentRemove
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Consider only attachments of the node with this ID.
          in: query
          name: node
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Release an overlay address
      tags:
        - attachments
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
  /shoal/v1/audit:
    get:
      operationId: AuditList
      parameters:
        - description: Number of records. Defaults to 100.
          in: query
          name: last
          schema:
            minimum: 1
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Audit'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List recent changes, oldest first
      tags:
        - audit
      x-roles:
        - local
        - client
        - manager
      x-verb: list
  /shoal/v1/autoscalers:
    get:
      operationId: AutoscalerList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/autoscale.Status'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List services with an autoscaling policy
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/autoscalers/{id}:
    delete:
      operationId: AutoscalerDelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove the policy of a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
    get:
      operationId: AutoscalerInspect
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/autoscale.Status'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect the autoscaler of a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: AutoscalerSet
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/autoscale.Policy'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Replace the policy of a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/autoscalers/{id}/history:
    get:
      operationId: AutoscalerHistory
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/autoscale.Decision'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List scaling decisions, newest first
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/autoscalers/{id}/pause:
    post:
      operationId: AutoscalerPause
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Pause autoscaling
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/autoscalers/{id}/resume:
    post:
      operationId: AutoscalerResume
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Resume autoscaling
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/backup:
    get:
      operationId: Backup
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
          headers:
            X-Shoal-Backup-Sum:
              description: SHA-256 of the body, in hex.
              required: true
              schema:
                type: string
        default:
          $ref: '#/components/responses/Error'
      summary: Download an encrypted backup
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/backup-setup:
    post:
      operationId: BackupSetup
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.BackupSetup'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.BackupSetupResult'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Test a repository from every node, and store it with its secrets
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/backup-setup/check:
    post:
      operationId: BackupSetupCheck
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.BackupSetup'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Recovery'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Initialize a repository and test it from every node, but store nothing
        in the cluster
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/backup/key:
    get:
      operationId: BackupKey
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the key that decrypts backups
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/certificates:
    post:
      operationId: CertificateCreate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.ClientRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.ClientResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Sign the client certificate of an admin
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/configs/{id}/set:
    post:
      operationId: ConfigSet
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.ValueSetRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.ValueSet'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create a config version and update its services
      tags:
        - configs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/configs/{id}/versions:
    get:
      operationId: ConfigVersions
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.ValueVersion'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the versions of a config
      tags:
        - configs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/debug/{profile}:
    get:
      operationId: DebugProfile
      parameters:
        - in: path
          name: profile
          required: true
          schema:
            type: string
        - description: Duration of the recording.
          in: query
          name: seconds
          schema:
            minimum: 1
            type: integer
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
        "404":
          content:
            text/plain:
              schema:
                type: string
          description: Not Found
        default:
          $ref: '#/components/responses/Error'
      summary: Get a Go profile, such as heap or goroutine
      tags:
        - profiles
      x-roles:
        - local
      x-verb: get
  /shoal/v1/debug/profile:
    get:
      operationId: DebugCPU
      parameters:
        - description: Duration of the recording.
          in: query
          name: seconds
          schema:
            minimum: 1
            type: integer
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Record a CPU profile
      tags:
        - profiles
      x-roles:
        - local
      x-verb: get
  /shoal/v1/debug/trace:
    get:
      operationId: DebugTrace
      parameters:
        - description: Duration of the recording.
          in: query
          name: seconds
          schema:
            minimum: 1
            type: integer
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Record an execution trace
      tags:
        - profiles
      x-roles:
        - local
      x-verb: get
  /shoal/v1/destinations:
    get:
      operationId: DestinationList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/notify.Destination'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List notification destinations
      tags:
        - destinations
      x-roles:
        - local
        - client
        - manager
      x-verb: list
    post:
      operationId: DestinationCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/notify.Spec'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Test a destination and add it
      tags:
        - destinations
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/destinations/{name}:
    delete:
      operationId: DestinationDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a destination
      tags:
        - destinations
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
  /shoal/v1/destinations/{name}/test:
    post:
      operationId: DestinationTest
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Send a test message
      tags:
        - destinations
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/doctor:
    get:
      operationId: Doctor
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Diagnosis'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check all nodes and the connectivity between them
      tags:
        - diagnostics
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/failures:
    get:
      operationId: FailureList
      parameters:
        - description: Only this service, which may have been removed.
          in: query
          name: service
          schema:
            type: string
        - description: Only the services and deploys of this stack.
          in: query
          name: stack
          schema:
            type: string
        - description: Only the task with this ID.
          in: query
          name: task
          schema:
            type: string
        - description: Number of records to list. Defaults to all.
          in: query
          name: limit
          schema:
            type: integer
        - description: Include the last log lines.
          in: query
          name: logs
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/failure.History'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List and count recent failures
      tags:
        - logs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/features:
    get:
      operationId: FeaturesInspect
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Features'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the feature level and the managers' versions
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: FeaturesFinalize
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Features'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Finalize an upgrade
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/forward/{container}:
    post:
      operationId: PortForward
      parameters:
        - in: path
          name: container
          required: true
          schema:
            type: string
        - description: Container port.
          in: query
          name: port
          required: true
          schema:
            maximum: 65535
            minimum: 1
            type: integer
        - in: header
          name: Upgrade
          required: true
          schema:
            enum:
              - tcp
            type: string
      responses:
        "101":
          description: Switching Protocols
        default:
          $ref: '#/components/responses/Error'
      summary: Upgrade the connection to a TCP stream to a container
      tags:
        - containers
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: exec
  /shoal/v1/git-sources:
    get:
      operationId: GitSourceList
      parameters:
        - description: Stack names. Defaults to all stacks.
          in: query
          name: stack
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/gitspec.Source'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List Git sources
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
    post:
      operationId: GitSourceCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/gitspec.Create'
        required: true
      responses:
        "201":
          description: Created
        default:
          $ref: '#/components/responses/Error'
      summary: Keep a stack at a branch
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/git-sources/{name}:
    delete:
      operationId: GitSourceDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a Git source, and keep its stack
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    get:
      operationId: GitSourceInspect
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: The time of the last poll. Only the task of the source sends
            it.
          in: query
          name: polled
          schema:
            format: date-time
            type: string
        - description: Respond when a sync is requested, or after 2 seconds.
          in: query
          name: wait
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/gitspec.Source'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect the Git source of a stack
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: GitSourceUpdate
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/gitspec.Update'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/gitspec.Source'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Change a Git source
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/git-sources/{name}/pause:
    post:
      operationId: GitSourcePause
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Pause a Git source
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/git-sources/{name}/rebuild:
    post:
      operationId: GitSourceRebuild
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Have the newest commit built from the newest base images, and deployed
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/git-sources/{name}/report:
    post:
      operationId: GitSourceReport
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/gitspec.Report'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Report what the task of a Git source has found
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/git-sources/{name}/resume:
    post:
      operationId: GitSourceResume
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Resume a Git source
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/git-sources/{name}/sync:
    post:
      operationId: GitSourceSync
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Have the newest commit deployed
      tags:
        - gitsources
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/healthz:
    get:
      operationId: Healthz
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check that the daemon responds
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/history:
    get:
      operationId: History
      parameters:
        - description: Only this stack.
          in: query
          name: stack
          schema:
            type: string
        - description: 'Start of the range: RFC 3339, a Unix time, or a duration before
            now such as 1d.'
          in: query
          name: since
          schema:
            type: string
        - description: End of the range, in the same forms.
          in: query
          name: until
          schema:
            type: string
        - description: Only these kinds of entries, separated by commas.
          in: query
          name: kind
          schema:
            type: string
        - description: Number of newest entries to list, at most 10000. Defaults to
            1000.
          in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/timeline.Timeline'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List what has happened to stacks, oldest first
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/image-tags:
    get:
      operationId: ImageTagList
      parameters:
        - description: Stack names. Defaults to all services.
          in: query
          name: stack
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/imagespec.Tag'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Compare the images of services with their registries
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/images/adopt:
    post:
      operationId: ImageAdopt
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/stackspec.UploadedImage'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.UploadedImage'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Let an image that was built on this manager expire
      tags:
        - images
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/images/build:
    post:
      operationId: ImageBuildOnNode
      requestBody:
        content:
          application/octet-stream:
            schema:
              format: binary
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/imagespec.BuildEvent'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: 'Build an image on a node: send a line with imagespec.BuildRequest
        and a tar archive, and get an event on each line'
      tags:
        - images
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/images/offer:
    post:
      operationId: ImageOffer
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/stackspec.ImageOffer'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.ImageOfferResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Ask what this manager lacks of an image
      tags:
        - images
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/images/upload:
    post:
      operationId: ImageUpload
      parameters:
        - description: Name of the image. Its tag is replaced by one that follows
            from the image's ID.
          in: query
          name: name
          schema:
            type: string
        - description: Stack that the image is for. Its deployers may leave out the
            image's layers in later uploads.
          in: query
          name: stack
          schema:
            type: string
        - description: ID of the image on the client's engine, by which a later offer
            finds it.
          in: query
          name: id
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              format: binary
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.UploadedImage'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Store an image archive on this manager
      tags:
        - images
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/jobs:
    get:
      operationId: JobList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/jobspec.Job'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List jobs with their schedules
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/jobs/{id}/pause:
    post:
      operationId: JobPause
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Pause the schedule of a job
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/jobs/{id}/resume:
    post:
      operationId: JobResume
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Resume the schedule of a job
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/jobs/{id}/runs:
    get:
      operationId: JobRunList
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/jobspec.Run'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the runs of a job, newest first
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: JobRunCreate
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "201":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/jobspec.Run'
          description: Created
        default:
          $ref: '#/components/responses/Error'
      summary: Run a job now
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/jobs/{id}/runs/{run}:
    get:
      operationId: JobRunInspect
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - in: path
          name: run
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/jobspec.Run'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a run
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/jobs/{id}/stop:
    post:
      operationId: JobStop
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: ID or ID prefix. Defaults to all active runs.
          in: query
          name: run
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Stop runs of a job
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/join-token/{role}:
    get:
      operationId: JoinTokenCreate
      parameters:
        - in: path
          name: role
          required: true
          schema:
            type: string
        - description: Lifetime, such as 24h.
          in: query
          name: expires
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.JoinToken'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create a temporary join token for a worker or manager
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/livez:
    get:
      operationId: Livez
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check that the daemon is not deadlocked
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/login:
    delete:
      operationId: Logout
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Revoke the caller's token if it is that of a login
      tags:
        - logins
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: delete
    get:
      operationId: LoginOptions
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/access.LoginOption'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the providers, without a credential
      tags:
        - logins
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
        - anonymous
      x-verb: list
    post:
      operationId: Login
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.LoginRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.LoginResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Exchange a provider's proof for a token
      tags:
        - logins
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
        - anonymous
      x-verb: create
  /shoal/v1/login/start:
    post:
      operationId: LoginStart
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.LoginStart'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.LoginPrompt'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Begin a login with a provider, without a credential
      tags:
        - logins
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
        - anonymous
      x-verb: create
  /shoal/v1/logs:
    delete:
      operationId: LogsDelete
      parameters:
        - description: Name of the stack.
          in: query
          name: stack
          schema:
            type: string
        - description: Its CreatedAt. Required unless an admin deletes the logs of
            all stacks that had this name.
          in: query
          name: created-at
          schema:
            format: date-time
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/tasklog.Deleted'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Delete the saved logs of a stack that was removed
      tags:
        - logs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
    get:
      operationId: Logs
      parameters:
        - description: Name of a stack. Specify exactly one of stack, service and
            task.
          in: query
          name: stack
          schema:
            type: string
        - description: Name or ID of a service, optionally with .SLOT or .SLOT.TASK.
          in: query
          name: service
          schema:
            type: string
        - description: Name or ID of a task.
          in: query
          name: task
          schema:
            type: string
        - description: 'Start of the range: a time, or a duration such as 3d. Includes
            removed tasks.'
          in: query
          name: since
          schema:
            type: string
        - description: End of the range.
          in: query
          name: until
          schema:
            type: string
        - description: A regular expression in Go's syntax. Includes removed tasks.
          in: query
          name: grep
          schema:
            maxLength: 1024
            type: string
        - description: Revision of the service. Includes removed tasks.
          in: query
          name: revision
          schema:
            minimum: 1
            type: integer
        - description: Name of an init container or a sidecar, or main.
          in: query
          name: container
          schema:
            type: string
        - description: Number of matching lines from the end of each container's log.
          in: query
          name: tail
          schema:
            minimum: 0
            type: integer
        - description: Continue with new lines and new tasks.
          in: query
          name: follow
          schema:
            type: boolean
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Read or search the logs of a stack, service or task in the order of
        time
      tags:
        - logs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/metrics:
    get:
      operationId: Metrics
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get Prometheus metrics
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/nodes/{id}/addresses:
    post:
      operationId: NodeSetAddresses
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.NodeAddresses'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.NodeAddressesResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Change the addresses of a node
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/nodes/{id}/containers/{container}/anonymous-data:
    get:
      operationId: NodeListAnonymousData
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - in: path
          name: container
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.AnonymousData'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the anonymous volumes in which a container has data
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/nodes/{id}/down-after:
    post:
      operationId: NodeSetDownAfter
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.NodeDownAfter'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Set when a node is marked down
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/nodes/{id}/drain:
    post:
      operationId: NodeDrainWithData
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Operation'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start moving a node's volumes, and drain it afterwards
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/nodes/{id}/last-image-copies:
    get:
      operationId: NodeListLastImageCopies
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.BuiltImage'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the built images that no other node has
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/nodes/{id}/maintenance:
    get:
      operationId: NodeInspectMaintenance
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Maintenance'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show what a reboot would stop
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: get
    post:
      operationId: NodeStartMaintenance
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Move the tasks that can run on other nodes
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/nodes/{id}/taints:
    post:
      operationId: NodeSetTaints
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Version of the node that was inspected.
          in: query
          name: version
          required: true
          schema:
            minimum: 1
            type: integer
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.NodeTaints'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Replace the taints of a node
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/overview:
    get:
      operationId: Overview
      parameters:
        - description: Only this service and its tasks.
          in: query
          name: service
          schema:
            type: string
        - description: Only the services of this stack and their tasks.
          in: query
          name: stack
          schema:
            type: string
        - description: Only this node and its tasks.
          in: query
          name: node
          schema:
            type: string
        - description: Number of tasks to skip.
          in: query
          name: offset
          schema:
            type: integer
        - description: Number of tasks to list, at most 1000. Defaults to none.
          in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/overview.Overview'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Summarize nodes and services, with one page of tasks
      tags:
        - tasks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/preflight:
    get:
      operationId: Preflight
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Finding'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check the host against the cluster's ports and subnets
      tags:
        - diagnostics
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/problems:
    get:
      operationId: ProblemList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Problem'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List what needs a person, also without a leader
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/providers:
    get:
      operationId: ProviderList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/access.Provider'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List providers and their rules
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: list
    post:
      operationId: ProviderCreate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.ProviderSpec'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.Provider'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check an issuer and add it
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/providers/{name}:
    delete:
      operationId: ProviderDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a provider and revoke its tokens
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    post:
      operationId: ProviderUpdate
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.ProviderUpdate'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.Provider'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Update a provider
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/providers/{name}/rules:
    post:
      operationId: ProviderRuleAdd
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: ID of the rule that it precedes. By default it is the last.
          in: query
          name: before
          schema:
            type: integer
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.Rule'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.Provider'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Add a rule
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/providers/{name}/rules/{rule}:
    delete:
      operationId: ProviderRuleDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: rule
          required: true
          schema:
            type: string
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a rule and revoke its tokens
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/quotas:
    get:
      operationId: QuotaList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/quotaspec.Status'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List quotas and their usage
      tags:
        - quotas
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
    post:
      operationId: QuotaPut
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/quotaspec.Spec'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/quotaspec.Status'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create or replace a quota
      tags:
        - quotas
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/quotas/{name}:
    delete:
      operationId: QuotaDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a quota
      tags:
        - quotas
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
  /shoal/v1/readyz:
    get:
      operationId: Readyz
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        "503":
          content:
            text/plain:
              schema:
                type: string
          description: Service Unavailable
        default:
          $ref: '#/components/responses/Error'
      summary: Check that the node is a working cluster member
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/rebalance:
    get:
      operationId: RebalancePreview
      parameters:
        - description: Service names or IDs. Defaults to all replicated services.
          in: query
          name: service
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Balance'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Preview rebalancing
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/rebuild:
    post:
      operationId: Rebuild
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Rebuild'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Backup'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Restore a cluster's state from a repository on this node
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/recover:
    post:
      operationId: Recover
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Make this node the only manager and return its ID
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/registries:
    get:
      operationId: RegistryLoginList
      parameters:
        - description: Ask the registries first.
          in: query
          name: check
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/imagespec.Login'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the cluster's registry logins
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: list
  /shoal/v1/registries/{name}:
    delete:
      operationId: RegistryLoginDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove the login for a registry
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    post:
      operationId: RegistryLoginPut
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/imagespec.LoginRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/imagespec.Login'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check and store the login for a registry
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/releases:
    get:
      operationId: ReleaseList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/appspec.Release'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List releases
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/releases/{name}:
    get:
      operationId: ReleaseInspect
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Release'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a release and its operation
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: ReleaseDeploy
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/appspec.Deploy'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Result'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Install or upgrade a release
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/releases/{name}/cancel:
    post:
      operationId: ReleaseCancel
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Cancel the operation in progress
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/releases/{name}/drift:
    get:
      operationId: ReleaseDrift
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Plan'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Plan the reversal of changes made by hand
      tags:
        - releasevalues
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: get
  /shoal/v1/releases/{name}/lookup:
    get:
      operationId: ReleaseLookup
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Lookup'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Read the secrets and configs that a release rendered
      tags:
        - releasevalues
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: get
  /shoal/v1/releases/{name}/revisions/{number}:
    get:
      operationId: ReleaseContent
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: number
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Content'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Read the values and objects of a revision
      tags:
        - releasevalues
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: get
  /shoal/v1/releases/{name}/revisions/{number}/details:
    get:
      operationId: ReleaseDetails
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: number
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Details'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show masked notes and the state of the services
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/releases/{name}/rollback:
    post:
      operationId: ReleaseRollback
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/appspec.Rollback'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Result'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Roll back a release
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/releases/{name}/test:
    post:
      operationId: ReleaseTest
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/appspec.Test'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Result'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Run the tests of a release
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/releases/{name}/uninstall:
    post:
      operationId: ReleaseUninstall
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/appspec.Uninstall'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/appspec.Result'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Uninstall a release
      tags:
        - releases
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
  /shoal/v1/restore:
    post:
      operationId: Restore
      parameters:
        - description: Key of the backup.
          in: header
          name: X-Shoal-Backup-Key
          required: true
          schema:
            type: string
        - description: Listen address of the node.
          in: query
          name: listenAddr
          schema:
            type: string
        - description: Advertised address of the node.
          in: query
          name: advertiseAddr
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream:
            schema:
              format: binary
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Restore a backup on this node and return its ID
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/route-settings:
    get:
      operationId: RouteSettings
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ingress.StoredSettings'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the settings for routes
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: RouteSettingsUpdate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ingress.StoredSettings'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Replace the settings for routes
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/route-settings/plan:
    post:
      operationId: RouteSettingsPlan
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ingress.StoredSettings'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ingress.SettingsPlan'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Preview other settings for routes
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/routes:
    get:
      operationId: RouteList
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ingress.Status'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List HTTP routes and the proxies
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/routes/{id}/maintenance:
    delete:
      operationId: HostMaintenanceEnd
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: End the maintenance of a host
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
    post:
      operationId: HostMaintenanceStart
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ingress.Maintenance'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Make the routes of a host respond with 503
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/secrets/{id}/set:
    post:
      operationId: SecretSet
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.ValueSetRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.ValueSet'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create a secret version and update its services
      tags:
        - secrets
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/secrets/{id}/versions:
    get:
      operationId: SecretVersions
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.ValueVersion'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the versions of a secret
      tags:
        - secrets
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/services/{id}/abort:
    post:
      operationId: ServiceAbort
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.UpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Abort an update
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/check-update:
    post:
      operationId: ServiceUpdateCheck
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: The version of the service that the spec is based on.
          in: query
          name: version
          schema:
            minimum: 1
            type: integer
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.ServiceSpec'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/swarm.ServiceUpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check an update of a service without applying it
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/failure:
    get:
      operationId: ServiceFailure
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Only tasks that were created at or after this time.
          in: query
          name: since
          schema:
            format: date-time
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/failure.Cause'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the task that keeps a service from converging
      tags:
        - logs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/services/{id}/heartbeat:
    post:
      operationId: OneOffRenew
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/api.OneOffHeartbeat'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.OneOff'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start a one-off task or keep it alive
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/missing-images:
    get:
      operationId: ServiceListMissingImages
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.MissingImage'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the built images of a service's revisions that no node has
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/services/{id}/pause:
    post:
      operationId: ServicePause
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.UpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Pause an update
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/promote:
    post:
      operationId: ServicePromote
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Skip all remaining steps of a canary.
          in: query
          name: full
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.UpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Promote an update
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/rebalance:
    post:
      operationId: ServiceRebalance
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Balance'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start rebalancing a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/resume:
    post:
      operationId: ServiceResume
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.UpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Resume a paused update
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/revisions:
    get:
      operationId: ServiceRevisions
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Revisions'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the revisions of a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/services/{id}/rollback:
    post:
      operationId: ServiceRollback
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Revision number. Defaults to the previous revision.
          in: query
          name: to
          schema:
            minimum: 1
            type: integer
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.UpdateResponse'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Roll a service back
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/services/{id}/run:
    post:
      operationId: OneOffCreate
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/stackspec.OneOffRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.OneOff'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Prepare a one-off task of a service
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks:
    get:
      operationId: StackList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/stackspec.Stack'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List stacks
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/stacks/{name}:
    delete:
      operationId: StackRemove
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: Also move the stack's volumes to the trash.
          in: query
          name: volumes
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      responses:
        "202":
          description: Accepted
        default:
          $ref: '#/components/responses/Error'
      summary: Start removing a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
    get:
      operationId: StackInspect
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Stack'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: StackDeploy
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/stackspec.Deploy'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Plan'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Deploy a stack or preview the deployment
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/abort:
    post:
      operationId: StackAbort
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Stack'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Abort the updates of a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/clone:
    post:
      operationId: StackClone
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/stackspec.CloneRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Plan'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Make a stack a confined copy of another, with its data
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/inputs:
    get:
      operationId: StackInputs
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.StoredInputs'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Read the files and variables that a stack was deployed from
      tags:
        - stackinputs
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: get
  /shoal/v1/stacks/{name}/missing-images:
    get:
      operationId: StackListMissingImages
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.MissingImage'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the built images of a stack's revisions that no node has
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/stacks/{name}/open:
    post:
      operationId: StackOpen
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: Only return what would change.
          in: query
          name: plan
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.OpenResult'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Open the outbound network of a clone
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/promote:
    post:
      operationId: StackPromote
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: Skip all remaining steps of a canary.
          in: query
          name: full
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Stack'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Promote the updates of a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/registries:
    get:
      operationId: StackRegistryList
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the registries whose logins cover a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: get
  /shoal/v1/stacks/{name}/rehearsals:
    get:
      operationId: RehearsalList
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/stackspec.Rehearsal'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the rehearsals of a stack, newest first
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/stacks/{name}/rehearsals/{id}:
    delete:
      operationId: RehearsalCancel
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: End a rehearsal without its deploy
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/revisions:
    get:
      operationId: StackRevisions
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/stackspec.Revision'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the revisions of a stack, newest first
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/stacks/{name}/rollback:
    post:
      operationId: StackRollback
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: Revision number. Defaults to the previous revision.
          in: query
          name: to
          schema:
            minimum: 1
            type: integer
        - description: Preview without changing anything.
          in: query
          name: plan
          schema:
            type: boolean
        - description: Run the jobs that had completed for that revision.
          in: query
          name: rerun-jobs
          schema:
            type: boolean
        - description: Stop the services, and restore the snapshots that have the
            data of that revision.
          in: query
          name: with-data
          schema:
            type: boolean
        - description: Recorded in the history.
          in: query
          name: message
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Plan'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Roll a stack back
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/start:
    post:
      operationId: StackStart
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Stack'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start a stopped stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/stop:
    post:
      operationId: StackStop
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/stackspec.Stack'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Stop the tasks and schedules of a stack
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/stacks/{name}/variables:
    get:
      operationId: StackVariables
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/stackspec.Variable'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the variables of a stack, without their values
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/stacks/{name}/volumes:
    get:
      operationId: StackVolumes
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/stackspec.Volume'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the volumes that a stack defines
      tags:
        - stacks
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/status:
    get:
      operationId: Status
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/api.Finding'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show node and cluster health, without contacting the leader
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/token-confirmation:
    post:
      operationId: TokenConfirm
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Confirm the credentials and login rules after a restore
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/tokens:
    delete:
      operationId: TokenDeleteByOwner
      parameters:
        - description: The person. Required.
          in: query
          name: owner
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Revoke all that a person holds or has created
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    get:
      operationId: TokenList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/access.Credential'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List tokens and certificates
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: list
    post:
      operationId: TokenCreate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.CreateRequest'
        required: true
      responses:
        "201":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.CreateResponse'
          description: Created
        default:
          $ref: '#/components/responses/Error'
      summary: Create a token, or a certificate with a role
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/tokens/{name}:
    delete:
      operationId: TokenDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Revoke a token or certificate
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    post:
      operationId: TokenUpdate
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/access.UpdateRequest'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Give a token or certificate another owner
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/usage/disks:
    get:
      operationId: NodeDiskUsage
      parameters:
        - description: Node names or IDs. Defaults to all nodes.
          in: query
          name: node
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/usage.NodeSpace'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show what occupies the disks of nodes
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/usage/figures:
    get:
      operationId: Figures
      parameters:
        - description: Only the services of this stack.
          in: query
          name: stack
          schema:
            type: string
        - description: Service names or IDs. Defaults to all services.
          in: query
          name: service
          schema:
            items:
              type: string
            type: array
        - description: Node names or IDs. Defaults to all nodes.
          in: query
          name: node
          schema:
            items:
              type: string
            type: array
        - description: 'Start of the range: a timestamp, or a duration before now
            such as 7d. Defaults to an hour before the end.'
          in: query
          name: since
          schema:
            type: string
        - description: End of the range, in the same form. Defaults to now.
          in: query
          name: until
          schema:
            type: string
        - description: Least time between points, such as 1m. The default yields at
            most 360 points.
          in: query
          name: step
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/usage.Figures'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the requests and the usage in a range of the last week
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/usage/nodes:
    get:
      operationId: NodeUsage
      parameters:
        - description: Node names or IDs. Defaults to all nodes.
          in: query
          name: node
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/usage.NodeUsage'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the CPU and memory usage of nodes
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/usage/nodes/{id}/history:
    get:
      operationId: NodeUsageHistory
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/usage.History'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the last hour of samples of a node's tasks
      tags:
        - nodes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/usage/requests:
    get:
      operationId: RequestLog
      parameters:
        - description: Only the services of this stack.
          in: query
          name: stack
          schema:
            type: string
        - description: Service names or IDs. Defaults to all services.
          in: query
          name: service
          schema:
            items:
              type: string
            type: array
        - description: Host of the request or of its route.
          in: query
          name: host
          schema:
            type: string
        - description: Status such as 502, or class such as 5xx.
          in: query
          name: status
          schema:
            type: string
        - description: Value of X-Request-Id.
          in: query
          name: id
          schema:
            type: string
        - description: 'Start of the range: a timestamp, or a duration before now
            such as 1h. Defaults to a week ago.'
          in: query
          name: since
          schema:
            type: string
        - description: End of the range, in the same form. Defaults to now.
          in: query
          name: until
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/usage.RequestLog'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List failed and slow requests, oldest first
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/usage/services:
    get:
      operationId: ServiceUsage
      parameters:
        - description: Service names or IDs. Defaults to all services.
          in: query
          name: service
          schema:
            items:
              type: string
            type: array
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/usage.ServiceUsage'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the CPU and memory usage of services and their tasks
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/usage/services/{id}/history:
    get:
      operationId: ServiceUsageHistory
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/usage.History'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the last hour of samples of a service's tasks
      tags:
        - services
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/version:
    get:
      operationId: Version
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Version'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the daemon's version and cluster membership
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/volume-backups:
    post:
      operationId: VolumeBackupList
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.ListBackups'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Backup'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the backups in a repository, oldest first
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volume-backups/restore:
    post:
      operationId: RestoreLost
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Operation'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start restoring all lost volumes and built images
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volume-claims:
    get:
      operationId: ClaimList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.ClaimStatus'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List claims
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
    post:
      operationId: ClaimCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Claim'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create a claim
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/volume-claims/{id}:
    delete:
      operationId: ClaimDelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a claim and apply its reclaim policy
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
    get:
      operationId: ClaimInspect
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.ClaimStatus'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a claim
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: ClaimUpdate
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Version of the claim that is replaced.
          in: query
          name: version
          required: true
          schema:
            type: integer
        - description: Remove Backup and Failover if they are omitted
          in: query
          name: full
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Claim'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Update a claim
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volume-classes:
    get:
      operationId: ClassList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Class'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List volume classes
      tags:
        - volumeclasses
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
    post:
      operationId: ClassCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Class'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Create a volume class
      tags:
        - volumeclasses
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volume-classes/{id}:
    delete:
      operationId: ClassDelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a volume class
      tags:
        - volumeclasses
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    post:
      operationId: ClassUpdate
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Class'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Update a volume class
      tags:
        - volumeclasses
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volume-classes/{id}/disks:
    get:
      operationId: ClassDisks
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Also ask the driver for disks that the cluster has no record
            of.
          in: query
          name: all
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.DiskStatus'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the disks of a CSI driver
      tags:
        - volumeclasses
      x-roles:
        - local
        - client
        - manager
      x-verb: list
  /shoal/v1/volume-operations:
    get:
      operationId: VolumeOperationList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Operation'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List current and recent volume operations, oldest first
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/volume-operations/{id}:
    delete:
      operationId: VolumeOperationCancel
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Cancel a volume operation
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
    get:
      operationId: VolumeOperationInspect
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a volume operation
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/volume-repositories:
    get:
      operationId: RepositoryList
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.RepositoryStatus'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List the stored backup repositories
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: list
    post:
      operationId: RepositoryCreate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.StoredRepository'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Check and store a backup repository
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volume-repositories/{name}:
    delete:
      operationId: RepositoryDelete
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Remove a repository and keep its backups
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: delete
    post:
      operationId: RepositoryUpdate
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.StoredRepository'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Replace the settings of a repository
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volume-repositories/{name}/backup:
    post:
      operationId: ClusterBackup
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start a backup of the state and the built images
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volume-repositories/{name}/recovery:
    get:
      operationId: RepositoryRecovery
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Recovery'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Get the secrets that a rebuild from a repository needs
      tags:
        - credentials
      x-roles:
        - local
        - client
        - manager
      x-verb: get
  /shoal/v1/volume-repositories/{name}/take-over:
    post:
      operationId: RepositoryTakeOver
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Continue backups to a repository that a restored copy of the cluster
        uses
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volume-repositories/{name}/verify:
    post:
      operationId: ClusterBackupVerify
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start verifying the last backup of the cluster
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volume-settings:
    get:
      operationId: VolumeSettings
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Settings'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the defaults for volumes
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
    post:
      operationId: VolumeSettingsUpdate
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Settings'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Change the defaults for volumes
      tags:
        - cluster
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volume-snapshots:
    get:
      operationId: SnapshotList
      parameters:
        - description: Defaults to all volumes.
          in: query
          name: volume
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Snapshot'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List snapshots, oldest first
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
  /shoal/v1/volumes:
    get:
      operationId: VolumeList
      parameters:
        - description: List the volumes in the trash instead.
          in: query
          name: trash
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/volumespec.Volume'
                nullable: true
                type: array
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List volumes
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: list
    post:
      operationId: VolumeRegister
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Register'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Volume'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Register an existing directory or disk
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volumes/{id}:
    delete:
      operationId: VolumeDelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: Delete the data at once.
          in: query
          name: purge
          schema:
            type: boolean
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Move a volume to the trash
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
    get:
      operationId: VolumeInspect
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Volume'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Inspect a volume
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/volumes/{id}/backup:
    post:
      operationId: VolumeBackup
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Repository'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start a backup of a volume
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/volumes/{id}/clone:
    post:
      operationId: VolumeClone
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Clone'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start copying a volume into a new claim
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/volumes/{id}/files:
    post:
      operationId: VolumeFileList
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Files'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.FileList'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: List a directory of a snapshot or a backup
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: exec
  /shoal/v1/volumes/{id}/files/download:
    post:
      operationId: VolumeFileDownload
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Files'
        required: true
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Download files of a snapshot or a backup as a tar archive, which has
        its end marker only if it is complete
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: exec
  /shoal/v1/volumes/{id}/files/restore:
    post:
      operationId: VolumeFileRestore
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Files'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start writing a file or directory back into a volume
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/move:
    post:
      operationId: VolumeMove
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Move'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start moving a volume to another node
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/promote:
    post:
      operationId: VolumePromote
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start replacing a volume with its standby copy
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/rebind:
    post:
      operationId: VolumeRebind
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Rebind'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Change which data the tasks of a volume use
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
      x-verb: update
  /shoal/v1/volumes/{id}/resize:
    post:
      operationId: VolumeResize
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Resize'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Grow a volume
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/restore:
    post:
      operationId: VolumeRestore
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Restore'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start restoring a snapshot or a backup
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/snapshots:
    post:
      operationId: SnapshotCreate
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.CreateSnapshot'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start a snapshot
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: create
  /shoal/v1/volumes/{id}/snapshots/{name}:
    delete:
      operationId: SnapshotDelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - in: path
          name: name
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Delete a snapshot
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: delete
  /shoal/v1/volumes/{id}/undelete:
    post:
      operationId: VolumeUndelete
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Undelete'
        required: true
      responses:
        "200":
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Take a volume out of the trash
      tags:
        - volumes
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
      x-verb: update
  /shoal/v1/volumes/{id}/verify:
    post:
      operationId: VolumeBackupVerify
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/volumespec.Verify'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/volumespec.Operation'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Start verifying a backup of a volume
      tags:
        - backups
      x-roles:
        - local
        - client
        - manager
      x-verb: create
  /shoal/v1/whoami:
    get:
      operationId: Whoami
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/access.Identity'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Show the caller's name and rights
      tags:
        - system
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/why/{id}:
    get:
      operationId: Why
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Why'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Explain the state of a service, task or node
      tags:
        - diagnostics
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
  /shoal/v1/why/{id}/connection:
    get:
      operationId: WhyConnection
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
        - description: SERVICE:PORT[/PROTOCOL] or ADDRESS:PORT[/PROTOCOL].
          in: query
          name: to
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/api.Why'
          description: OK
        default:
          $ref: '#/components/responses/Error'
      summary: Explain whether a service or an address may connect to a service
      tags:
        - diagnostics
      x-roles:
        - local
        - client
        - manager
        - engine-user
        - deployer
        - viewer
      x-verb: get
