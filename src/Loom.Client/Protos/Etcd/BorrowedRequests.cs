namespace Loom.Client.Protos.Etcd;

// The requests of etcd that loom.v1.Data takes too. There, an unknown field is refused (see DataRequests.cs).

internal sealed partial class LeaseGrantRequest
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class LeaseRevokeRequest
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class CompactionRequest
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class WatchCreateRequest
{
    public bool HasUnknownFields => _unknownFields is not null;
}
