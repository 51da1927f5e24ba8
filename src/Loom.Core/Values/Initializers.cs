using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;

namespace Loom.Core.Values;

/// <summary>Runs the field initializers of a class without the body of its constructor.</summary>
/// <remarks>
/// The default of a member, as in <c>{ get; set; } = 3</c>, exists only as code in the constructors. But a
/// constructor's body may hash, validate or raise events, so a read must not run it. C# compiles the initializers
/// before the call of the base constructor, and the body after it. So a copy of the IL up to that call runs the
/// initializers alone.
/// </remarks>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class Initializers
{
    private static readonly Dictionary<short, OpCode> Codes = typeof(OpCodes)
        .GetFields()
        .Select(field => (OpCode)field.GetValue(null)!)
        .ToDictionary(code => code.Value);

    private readonly DynamicMethod method;

    /// <summary>
    /// The names of the fields and setters that the constructors' bodies would assign. Those bodies do not run, because
    /// only the field initializers do.
    /// </summary>
    private readonly HashSet<string> assignedInBody = [];

    /// <summary>
    /// Copies the IL code of the field initializers out of a constructor, so that they can run without its body.
    /// </summary>
    /// <param name="constructor">A constructor of a class.</param>
    /// <exception cref="NotSupportedException">The initializers cannot be separated from the body.</exception>
    public Initializers(ConstructorInfo constructor)
    {
        Type type = constructor.DeclaringType!;
        MethodBody body = constructor.GetMethodBody() ?? throw CannotSeparate(type);
        byte[] code = body.GetILAsByteArray()!;
        Type[] parameters = [type, .. constructor.GetParameters().Select(parameter => parameter.ParameterType)];
        method = new($"{type.Name}.Initializers", null, parameters, type.Module, skipVisibility: true);
        DynamicILInfo copy = method.GetDynamicILInfo();
        int? end = null;
        foreach ((OpCode operation, int operand) in InstructionsWithTokens(code))
        {
            int token = BinaryPrimitives.ReadInt32LittleEndian(code.AsSpan(operand));
            object target =
                operation == OpCodes.Ldstr
                    ? type.Module.ResolveString(token)
                    : type.Module.ResolveMember(token, type.GenericTypeArguments, null)!;
            if (end is not null)
            {
                NoteAssignment(operation, target, type);
                continue;
            }

            if (
                operation == OpCodes.Call
                && target is ConstructorInfo next
                && (next.DeclaringType == type || next.DeclaringType == type.BaseType)
            )
            {
                end = operand + sizeof(int);
                target = WithoutBody(next);
            }

            BinaryPrimitives.WriteInt32LittleEndian(code.AsSpan(operand), TokenOf(target, copy));
        }

        if (end is not { } length || body.ExceptionHandlingClauses.Any(clause => clause.TryOffset < length))
        {
            throw CannotSeparate(type);
        }

        SignatureHelper locals = SignatureHelper.GetLocalVarSigHelper();
        foreach (LocalVariableInfo local in body.LocalVariables)
        {
            locals.AddArgument(local.LocalType, local.IsPinned);
        }

        copy.SetLocalSignature(locals.GetSignature());
        copy.SetCode([.. code.AsSpan(0, length), (byte)OpCodes.Ret.Value], body.MaxStackSize);
    }

    /// <summary>
    /// Runs the initializers of the class and of its base classes on an object that no constructor has made.
    /// </summary>
    public void Run(object target, object?[] arguments) =>
        method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [target, .. arguments], null);

    /// <summary>
    /// Returns whether a field is assigned in a constructor's body, which does not run with the field initializers.
    /// </summary>
    public bool IsAssignedInBody(StateField field) =>
        assignedInBody.Contains(field.Field.Name) || assignedInBody.Contains($"set_{field.Property?.Name}");

    private static NotSupportedException CannotSeparate(Type type) =>
        new(
            $"Loom cannot run the initializers of {TypeFacts.NameOf(type)} without its constructor. {ObjectBuilder.Fix}"
        );

    /// <summary>
    /// Returns the IL instructions of a method that name a member, a type or a string, each with the offset of its
    /// metadata token.
    /// </summary>
    private static IEnumerable<(OpCode Operation, int Operand)> InstructionsWithTokens(byte[] code)
    {
        int offset = 0;
        while (offset < code.Length)
        {
            OpCode operation = Codes[code[offset] == 0xFE ? (short)(0xFE00 | code[offset + 1]) : code[offset]];
            offset += operation.Size;
            if (
                operation.OperandType
                is OperandType.InlineField
                    or OperandType.InlineMethod
                    or OperandType.InlineString
                    or OperandType.InlineTok
                    or OperandType.InlineType
            )
            {
                yield return (operation, offset);
            }

            offset += operation.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(code.AsSpan(offset))),
                _ => 4,
            };
        }
    }

    private static int TokenOf(object target, DynamicILInfo copy) =>
        target switch
        {
            string text => copy.GetTokenFor(text),
            Type type => copy.GetTokenFor(type.TypeHandle),
            FieldInfo field => copy.GetTokenFor(field.FieldHandle, field.DeclaringType!.TypeHandle),
            DynamicMethod dynamic => copy.GetTokenFor(dynamic),
            _ => copy.GetTokenFor(((MethodBase)target).MethodHandle, ((MethodBase)target).DeclaringType!.TypeHandle),
        };

    /// <summary>
    /// Returns the method to call in place of a <c>base(...)</c> or <c>this(...)</c> constructor, which runs only that
    /// constructor's field initializers. A parameterless constructor runs whole, as it does whenever a class that has
    /// one is deserialized.
    /// </summary>
    private MethodBase WithoutBody(ConstructorInfo next)
    {
        if (next.GetParameters().Length == 0)
        {
            return next;
        }

        Initializers chained = new(next);
        assignedInBody.UnionWith(chained.assignedInBody);
        return chained.method;
    }

    private void NoteAssignment(OpCode operation, object target, Type type)
    {
        if (
            target is MemberInfo { DeclaringType: { } owner } member
            && owner.IsAssignableFrom(type)
            && (operation == OpCodes.Stfld || member is MethodInfo { IsSpecialName: true })
        )
        {
            assignedInBody.Add(member.Name);
        }
    }
}
