using System.Buffers.Text;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Encrypts the cursors of one query, so that a visitor can neither read nor change one, nor use it elsewhere.</summary>
/// <remarks>
/// <code>
/// text = Base64Url( format = 1 (1 byte), salt (16 bytes), tag (16 bytes), AES-256-GCM( cursor, zeros ) )
/// </code>
/// <para>Each cursor has its own key, derived from its salt. So the nonce may be fixed, and no number of cursors wears the
/// map's key out. The zeros fill it up to a power of two, because its length would tell the digits of a salary.</para>
/// <para>The key also depends on the sort and the filter, without what a release or a request may change: defaults, the
/// members of enums, bounds such as the present time, and the items of the caller's lists.</para>
/// </remarks>
internal sealed class CursorCipher(ILoomStore store, string map, StoreQuery query)
{
    private const byte Format = 1;
    private const int SaltBytes = 16;
    private const int TagBytes = 16;
    private const int HeadBytes = 1 + SaltBytes + TagBytes;
    private const int MinBodyBytes = 64;

    /// <summary>No cursor is longer, even with the largest key that a request can have.</summary>
    private const int MaxTextLength = 24 << 20;

    private static readonly byte[] Nonce = new byte[12];

    private byte[]? mapKey;

    private byte[] QueryHash => field ??= HashOf(query);

    /// <exception cref="ArgumentException">The text is no cursor of this query.</exception>
    public async ValueTask<PageCursor> DecryptAsync(string cursor, CancellationToken ct)
    {
        byte[] bytes =
            cursor.Length <= MaxTextLength && Base64Url.IsValid(cursor) ? Base64Url.DecodeFromChars(cursor) : [];
        if (bytes.Length < HeadBytes + MinBodyBytes || bytes[0] != Format)
        {
            throw QueryErrors.BadCursor(nameof(cursor));
        }

        using AesGcm aes = await OpenAsync(bytes, ct).ConfigureAwait(false);
        byte[] plain = new byte[bytes.Length - HeadBytes];
        try
        {
            aes.Decrypt(Nonce, bytes.AsSpan(HeadBytes), bytes.AsSpan(1 + SaltBytes, TagBytes), plain);
            return PageCursor.Read(plain, query.Order);
        }
        catch (Exception other)
            when (other is CryptographicException or IOException || Evaluator.IsCausedByInput(other))
        {
            throw QueryErrors.BadCursor(nameof(cursor));
        }
    }

    public async ValueTask<string> EncryptAsync(PageCursor cursor, CancellationToken ct)
    {
        byte[] plain = cursor.Write();
        Array.Resize(ref plain, Math.Max(MinBodyBytes, (int)BitOperations.RoundUpToPowerOf2((uint)plain.Length)));
        byte[] bytes = new byte[HeadBytes + plain.Length];
        bytes[0] = Format;
        RandomNumberGenerator.Fill(bytes.AsSpan(1, SaltBytes));
        using AesGcm aes = await OpenAsync(bytes, ct).ConfigureAwait(false);
        aes.Encrypt(Nonce, plain, bytes.AsSpan(HeadBytes), bytes.AsSpan(1 + SaltBytes, TagBytes));
        return Base64Url.EncodeToString(bytes);
    }

    private static byte[] HashOf(StoreQuery query)
    {
        StringBuilder text = new();
        for (StoreQuery? part = query; part is not null; part = part.Groups)
        {
            text.Append(part.Order.IsIdDescending ? '>' : '<');
            foreach (SortKey key in part.Order.Keys)
            {
                Describe(text.Append(key.IsDescending ? '-' : '+'), key.Term);
            }

            foreach (Term term in part.Terms)
            {
                Describe(text, term);
            }
        }

        return SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString()));
    }

    private static void Describe(StringBuilder text, Term term)
    {
        if (term.IsFromGivenList && term.Kind != TermKind.In)
        {
            return;
        }

        text.Append(
            term.Kind is TermKind.Member or TermKind.RequiredMember
                ? term.Name
                : $"{term.Kind}{term.FormKind}{term.Name}{term.Position}"
        );
        Scalar[] sought = term.Kind switch
        {
            TermKind.In when !term.IsFromGivenList => term.Values!,
            TermKind.Contains or TermKind.StartsWith or TermKind.EndsWith => [term.Operands[1].Value],
            _ => [],
        };
        text.AppendJoin('\0', sought.Select(static value => ScalarText.Format(value))).Append('(');
        Array.ForEach(term.Operands, operand => Describe(text, operand));
        text.Append(')');
    }

    /// <summary>Returns the cipher for the salt of one cursor.</summary>
    private async ValueTask<AesGcm> OpenAsync(byte[] cursor, CancellationToken ct)
    {
        mapKey ??= await CursorKeys.OfAsync(store, map, ct).ConfigureAwait(false);
        byte[] purpose = [.. cursor.AsSpan(0, 1 + SaltBytes), .. QueryHash];
        return new(HKDF.Expand(HashAlgorithmName.SHA256, mapKey, CursorSecret.KeyBytes, purpose), TagBytes);
    }
}
