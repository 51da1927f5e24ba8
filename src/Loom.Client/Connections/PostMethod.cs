using Google.Protobuf;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Connections;

/// <summary>A method that a client may call by a plain POST (<see cref="PostFormat"/>).</summary>
/// <remarks>Each of them is safe to send twice. HTTP/1.1 cannot say whether a server that closes a connection has taken
/// its last request, so a write would be left in doubt where gRPC reports it as not applied.</remarks>
/// <param name="Path">The path of the gRPC method.</param>
/// <param name="Parser">Parses its response.</param>
internal sealed record PostMethod(string Path, MessageParser Parser)
{
    private static readonly PostMethod Read = new(PostFormat.Read, ReadResponse.Parser);
    private static readonly PostMethod Renew = new(PostFormat.Renew, RenewResponse.Parser);

    public static PostMethod Hello { get; } = new(PostFormat.Hello, HelloResponse.Parser);

    /// <summary>Returns the method for a request of so many bytes, or null if it must be sent through gRPC.</summary>
    public static PostMethod? Of(IMessage? request, int size) =>
        request switch
        {
            _ when size > PostFormat.MaxBytes => null,
            ReadRequest { MayTakeLong: false } => Read,
            RenewRequest => Renew,
            _ => null,
        };
}
