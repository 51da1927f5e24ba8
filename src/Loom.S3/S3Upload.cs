using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Amazon.S3.Model;

namespace Loom.S3;

/// <summary>
/// One multipart upload. Its object appears whole when it is completed, and not at all before. An upload that fails is
/// aborted when Loom deletes the temporary file (<see cref="LoomS3Storage.DeleteAsync"/>).
/// </summary>
internal sealed class S3Upload(S3Connection connection, string key, string id, CancellationToken cancellationToken)
{
    // S3 allows 10,000 pieces, and some servers need them of one size. So an object has at most 156 GiB.
    private const int PieceBytes = 16 << 20;
    private const int MaxPieces = 10_000;

    private readonly List<PartETag> pieces = [];

    private string Bucket => connection.Url.Bucket;

    private int Next =>
        pieces.Count < MaxPieces
            ? pieces.Count + 1
            : throw new S3Exception(
                "A backup in a bucket has at most 156 GiB, and this one is larger. Write it to a folder."
            );

    /// <summary>Starts an upload on the server. The token cancels the upload's later requests too.</summary>
    public static async Task<S3Upload> BeginAsync(
        S3Connection connection,
        string key,
        CancellationToken cancellationToken
    )
    {
        InitiateMultipartUploadResponse response = await connection
            .CallAsync(
                $"begin {key}",
                (s3, token) => s3.InitiateMultipartUploadAsync(connection.Url.Bucket, key, token),
                cancellationToken
            )
            .ConfigureAwait(false);
        return new S3Upload(connection, key, response.UploadId, cancellationToken);
    }

    public static Task AbortAsync(
        S3Connection connection,
        string key,
        string id,
        CancellationToken cancellationToken
    ) =>
        connection.CallAsync(
            $"abort the upload of {key}",
            (s3, token) => s3.AbortMultipartUploadAsync(connection.Url.Bucket, key, id, token),
            cancellationToken
        );

    /// <summary>Stores a small object with a single request.</summary>
    public static Task PutAsync(
        S3Connection connection,
        string key,
        ReadOnlyMemory<byte> content,
        CancellationToken cancellationToken
    )
    {
        ArraySegment<byte> bytes = MemoryMarshal.TryGetArray(content, out ArraySegment<byte> own)
            ? own
            : content.ToArray();
        PutObjectRequest request = new()
        {
            BucketName = connection.Url.Bucket,
            Key = key,
            InputStream = new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false),
            MD5Digest = ChecksumOf(content.Span),
            UseChunkEncoding = false,
        };
        return connection.CallAsync(
            $"write {key}",
            (s3, token) => s3.PutObjectAsync(request, token),
            cancellationToken
        );
    }

    public Task AbortAsync() => AbortAsync(connection, key, id, cancellationToken);

    /// <summary>
    /// Uploads all of a stream as the parts of this multipart upload, and keeps only one part in memory at a time.
    /// </summary>
    /// <returns>The SHA-256 of what was sent, in hexadecimal digits.</returns>
    public async Task<string> SendAsync(Stream content)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] piece = new byte[PieceBytes];
        int count;
        do
        {
            count = await content
                .ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);

            // An upload needs at least one piece, even if that is empty.
            if (count > 0 || pieces.Count == 0)
            {
                hash.AppendData(piece, 0, count);
                await SendPieceAsync(piece, count).ConfigureAwait(false);
            }
        } while (count == piece.Length);

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    /// <summary>Lets the server copy another object of this length, piece by piece.</summary>
    /// <returns>False if the server cannot copy pieces.</returns>
    public async Task<bool> TryCopyAsync(string source, long length)
    {
        for (long from = 0; from < length; from += PieceBytes)
        {
            CopyPartRequest request = new()
            {
                SourceBucket = Bucket,
                SourceKey = source,
                FirstByte = from,
                LastByte = Math.Min(from + PieceBytes, length) - 1,
                DestinationBucket = Bucket,
                DestinationKey = key,
                UploadId = id,
                PartNumber = Next,
            };
            CopyPartResponse response = await connection
                .CallAsync($"copy {source}", (s3, token) => s3.CopyPartAsync(request, token), cancellationToken)
                .ConfigureAwait(false);

            // Such a server takes the request for an empty piece, and responds without the result of a copy.
            if (string.IsNullOrEmpty(response.ETag))
            {
                return false;
            }

            Add(response.ETag);
        }

        return true;
    }

    /// <summary>Completes the upload, which makes the object visible, and returns the object's ETag.</summary>
    public async Task<string> CompleteAsync()
    {
        CompleteMultipartUploadRequest request = new()
        {
            BucketName = Bucket,
            Key = key,
            UploadId = id,
            PartETags = pieces,
        };
        CompleteMultipartUploadResponse response = await connection
            .CallAsync(
                $"complete {key}",
                (s3, token) => s3.CompleteMultipartUploadAsync(request, token),
                cancellationToken
            )
            .ConfigureAwait(false);
        return response.ETag;
    }

    [SuppressMessage("Security", "CA5351", Justification = "Object Lock needs this checksum. It protects no secret.")]
    private static string ChecksumOf(ReadOnlySpan<byte> bytes) => Convert.ToBase64String(MD5.HashData(bytes));

    private async Task SendPieceAsync(byte[] bytes, int count)
    {
        UploadPartRequest request = new()
        {
            BucketName = Bucket,
            Key = key,
            UploadId = id,
            PartNumber = Next,
            InputStream = new MemoryStream(bytes, 0, count, writable: false),
            MD5Digest = ChecksumOf(bytes.AsSpan(0, count)),

            // Not every server knows the chunked signature.
            UseChunkEncoding = false,
        };
        UploadPartResponse response = await connection
            .CallAsync($"write {key}", (s3, token) => s3.UploadPartAsync(request, token), cancellationToken)
            .ConfigureAwait(false);
        Add(response.ETag);
    }

    private void Add(string tag) => pieces.Add(new PartETag(Next, tag));
}
