using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Loom.TestSupport;

/// <summary>An assembly with its symbols: its code, and the folder of the source of each type. A type without a namespace of its own (a lambda's) belongs to its outermost type.</summary>
internal sealed class CodeReader : IDisposable
{
    // What the compiler notes about a type whose methods have no lines: an enum, an interface (the portable PDB format).
    private static readonly Guid TypeDocuments = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    private static readonly Dictionary<short, OpCode> OpCodesByValue = typeof(OpCodes)
        .GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(field => (OpCode)field.GetValue(null)!)
        .ToDictionary(code => code.Value);

    private readonly PEReader image;
    private readonly MetadataReaderProvider symbolFile;
    private readonly MetadataReader symbols;

    public CodeReader(Assembly assembly)
    {
        image = new PEReader(File.OpenRead(assembly.Location));
        Metadata = image.GetMetadataReader();
        symbolFile = MetadataReaderProvider.FromPortablePdbStream(
            File.OpenRead(Path.ChangeExtension(assembly.Location, ".pdb"))
        );
        symbols = symbolFile.GetMetadataReader();
    }

    public MetadataReader Metadata { get; }

    public void Dispose()
    {
        symbolFile.Dispose();
        image.Dispose();
    }

    public TypeDefinitionHandle Outermost(TypeDefinitionHandle type)
    {
        while (Metadata.GetTypeDefinition(type).GetDeclaringType() is { IsNil: false } outer)
        {
            type = outer;
        }

        return type;
    }

    /// <summary>The folder of a type's source below src/PROJECT: empty for the project's own folder; null for generated code.</summary>
    public string? FolderOf(TypeDefinitionHandle type)
    {
        string[] parts = SourceOf(type)?.Replace('\\', '/').Split('/') ?? [];
        int project = Array.LastIndexOf(parts, "src") + 1;
        return project == 0 || parts.Contains("obj") ? null
            : project + 2 == parts.Length ? ""
            : parts[project + 1];
    }

    /// <summary>The file that declares a type, as the compiler saw it; null for what generators made.</summary>
    private string? SourceOf(TypeDefinitionHandle type)
    {
        foreach (CustomDebugInformationHandle handle in symbols.GetCustomDebugInformation(type))
        {
            CustomDebugInformation note = symbols.GetCustomDebugInformation(handle);
            if (symbols.GetGuid(note.Kind) == TypeDocuments)
            {
                return NameOf(MetadataTokens.DocumentHandle(symbols.GetBlobReader(note.Value).ReadCompressedInteger()));
            }
        }

        TypeDefinition definition = Metadata.GetTypeDefinition(type);
        IEnumerable<string?> files = definition
            .GetMethods()
            .Select(method => symbols.GetMethodDebugInformation(method.ToDebugInformationHandle()))
            .Select(FirstDocument)
            .Where(document => !document.IsNil)
            .Select(NameOf)
            .Concat(definition.GetNestedTypes().Select(SourceOf));
        return files.FirstOrDefault(file => file is not null && !file.EndsWith(".g.cs", StringComparison.Ordinal));
    }

    /// <summary>What the body of a method names: methods, fields and types of this assembly and of others.</summary>
    public IEnumerable<EntityHandle> Names(MethodDefinition method)
    {
        if (method.RelativeVirtualAddress == 0)
        {
            yield break;
        }

        byte[] code = image.GetMethodBody(method.RelativeVirtualAddress).GetILBytes() ?? [];
        int at = 0;
        while (at < code.Length)
        {
            short value = code[at++];
            if (value == 0xFE)
            {
                value = (short)(0xFE00 | code[at++]);
            }

            OperandType operand = OpCodesByValue[value].OperandType;
            if (
                operand
                is OperandType.InlineMethod
                    or OperandType.InlineField
                    or OperandType.InlineType
                    or OperandType.InlineTok
            )
            {
                yield return MetadataTokens.EntityHandle(BitConverter.ToInt32(code, at));
            }

            at += operand switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + 4 * BitConverter.ToInt32(code, at),
                _ => 4,
            };
        }
    }

    private DocumentHandle FirstDocument(MethodDebugInformation method) =>
        !method.Document.IsNil
            ? method.Document
            : method.GetSequencePoints().Select(point => point.Document).FirstOrDefault();

    private string NameOf(DocumentHandle document) => symbols.GetString(symbols.GetDocument(document).Name);
}
