using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Amazon.S3.Model;

namespace Loom.S3;

/// <summary>One multipart upload. Its object appears whole when it is completed, and not at all before.</summary>
internal sealed class S3Upload
{
    // S3 allows 10,000 pieces, and some servers need them of one size. So an object has at most 156 GiB.
    public const int PieceBytes = 16 << 20;
    private const int MaxPieces = 10_000;

    private readonly S3Connection connection;
    private readonly string key;
    private readonly string id;
    private readonly CancellationToken cancellationToken;
    private readonly List<PartETag> pieces = [];

    /// <summary>Begins it on the server.</summary>
    public S3Upload(S3Connection connection, string key, CancellationToken cancellationToken)
    {
        (this.connection, this.key, this.cancellationToken) = (connection, key, cancellationToken);
        id = connection
            .Call($"begin {key}", (s3, token) => s3.InitiateMultipartUploadAsync(Bucket, key, token), cancellationToken)
            .UploadId;
    }

    private string Bucket => connection.Url.Bucket;

    private int Next =>
        pieces.Count < MaxPieces
            ? pieces.Count + 1
            : throw new S3Exception(
                "A backup in a bucket has at most 156 GiB, and this one is larger. Write it to a folder."
            );

    [SuppressMessage("Security", "CA5351", Justification = "Object Lock needs this checksum. It protects no secret.")]
    public void Send(byte[] bytes, int count)
    {
        UploadPartRequest request = new()
        {
            BucketName = Bucket,
            Key = key,
            UploadId = id,
            PartNumber = Next,
            InputStream = new MemoryStream(bytes, 0, count, writable: false),
            MD5Digest = Convert.ToBase64String(MD5.HashData(bytes.AsSpan(0, count))),

            // Not every server knows the chunked signature.
            UseChunkEncoding = false,
        };
        Add(connection.Call($"write {key}", (s3, token) => s3.UploadPartAsync(request, token), cancellationToken).ETag);
    }

    /// <summary>The server copies the next piece from another object. False: it knows no such copy, and nothing was added.</summary>
    public bool TryCopy(string source, long from, long count)
    {
        CopyPartRequest request = new()
        {
            SourceBucket = Bucket,
            SourceKey = source,
            FirstByte = from,
            LastByte = from + count - 1,
            DestinationBucket = Bucket,
            DestinationKey = key,
            UploadId = id,
            PartNumber = Next,
        };

        // Such a server takes the request for an empty piece, and responds without the result of a copy.
        string? tag = connection
            .Call($"copy {source}", (s3, token) => s3.CopyPartAsync(request, token), cancellationToken)
            .ETag;
        if (string.IsNullOrEmpty(tag))
        {
            return false;
        }

        Add(tag);
        return true;
    }

    /// <summary>Returns the tag of the object.</summary>
    public string Complete()
    {
        CompleteMultipartUploadRequest request = new()
        {
            BucketName = Bucket,
            Key = key,
            UploadId = id,
            PartETags = pieces,
        };
        return connection
            .Call($"complete {key}", (s3, token) => s3.CompleteMultipartUploadAsync(request, token), cancellationToken)
            .ETag;
    }

    public void Abort(CancellationToken limit) => Abort(connection, key, id, limit);

    public static void Abort(S3Connection connection, string key, string id, CancellationToken cancellationToken) =>
        connection.Call(
            $"abort the upload of {key}",
            (s3, token) => s3.AbortMultipartUploadAsync(connection.Url.Bucket, key, id, token),
            cancellationToken
        );

    private void Add(string tag) => pieces.Add(new PartETag(Next, tag));
}
