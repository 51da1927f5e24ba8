namespace Loom.Client.Protos;

// Additions to the classes that protoc generates from loom.v1. The parser keeps the fields that it does not know in
// _unknownFields, which only the class itself can see. A server must refuse such a request (rule P9).

internal sealed partial class ReadRequest
{
    /// <summary>Whether the response may have more than a few values. Only the client knows it: it is not sent.</summary>
    public bool MayReturnMany { get; init; }

    /// <summary>Whether it has a range without a limit, which may take seconds. Only the client knows it: it is not sent.</summary>
    public bool MayTakeLong { get; init; }

    public bool HasUnknownFields =>
        _unknownFields is not null || (Scope.Count > 0 && Scope.Any(static span => span.HasUnknownFields));
}

internal sealed partial class KeySpan
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class WriteRequest
{
    public bool HasUnknownFields => _unknownFields is not null || Write is { HasUnknownFields: true };
}

internal sealed partial class StoreWrite
{
    /// <summary>Whether the response may have stored values. Only the client knows it: it is not sent.</summary>
    public bool ReturnsValues { get; init; }

    public bool HasUnknownFields =>
        _unknownFields is not null
        || Grant is { HasUnknownFields: true }
        || Revoke is { HasUnknownFields: true }
        || Compact is { HasUnknownFields: true };
}

internal sealed partial class BatchRequest
{
    /// <summary>Whether the batch itself has an unknown field. Those of one call fail only that call.</summary>
    public bool HasUnknownFields => _unknownFields is not null || Calls.Any(static call => call.HasUnknownFields);
}

internal sealed partial class BatchItem
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class GrantWrite
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class RevokeWrite
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class CompactWrite
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class WatchRequest
{
    public bool HasUnknownFields => _unknownFields is not null;
}

internal sealed partial class UsersChange
{
    public bool HasUnknownFields => _unknownFields is not null || Permission is { HasUnknownFields: true };
}

internal sealed partial class RangePermission
{
    public bool HasUnknownFields => _unknownFields is not null;
}
