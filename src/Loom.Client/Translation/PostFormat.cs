namespace Loom.Client.Translation;

/// <summary>
/// The format of a call that is sent as a plain POST, on which a client and its server agree. The path and the headers are
/// those of the gRPC call, and each body is one message without a frame.
/// </summary>
/// <remarks>A response with the status 200 has the method's message, and gRPC's trailers as its headers. Any other has a
/// <c>CallFailure</c>. A response of another content type does not come from Loom's service.</remarks>
internal static class PostFormat
{
    public const string ContentType = "application/x-loom";

    /// <summary>The max size of a request. A larger one is sent through gRPC, which charges it as it arrives.</summary>
    public const int MaxBytes = 16 << 10;

    public const string Hello = "/loom.v1.Data/Hello";
    public const string Read = "/loom.v1.Data/Read";
    public const string Renew = "/loom.v1.Data/Renew";
}
